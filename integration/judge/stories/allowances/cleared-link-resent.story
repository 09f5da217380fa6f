mode rules
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. the backend patches {"a/Frame":{"_exists":true,"parent":null},"b/Frame":{"_exists":true,"parent":null}}
4. Ada, Bob connect at the same time
5. Ada sets a/Frame to {"parent":"b"}
6. Ada goes offline
7. Bob sets title/Note to {"x":5}
8. every process is killed and started
9. the backend patches {"b/Frame":{"parent":"a"}}
10. Ada connects
11. the backend patches {"b/Frame":{"parent":null}}
12. Bob connects
