mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada, Bob connect at the same time
4. Ada sets title/Note to {"x":5}
5. Bob goes offline
6. Ada sets title/Note to {"x":6}
7. every process is killed and started
8. Bob connects
9. every process is killed and started
10. Bob connects
11. Ada connects
