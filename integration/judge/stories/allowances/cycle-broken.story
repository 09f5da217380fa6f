mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"parent":null},"b/Frame":{"_exists":true,"parent":null}}
3. Ada, Bob connect at the same time
4. Bob goes offline
5. Ada sets a/Frame to {"parent":"b"}
6. Bob sets b/Frame to {"parent":"a"}
7. Bob connects
