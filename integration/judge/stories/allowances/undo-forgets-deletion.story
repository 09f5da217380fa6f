mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada, Bob connect at the same time
4. 3000 ms later, Bob sets line/Stroke to {"x":7}
5. Ada sets title/Note to {"x":5}
6. Bob deletes title
7. Ada undoes
8. every process is killed and started
9. Ada connects
