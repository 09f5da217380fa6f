mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada connects
4. Ada sets title/Note to {"x":5}
5. the room is exported
6. every process is killed and started
7. Bob connects
8. Bob sets title/Note to {"y":6}
9. the store is lost, and the export is served as the data folder
10. Bob connects
