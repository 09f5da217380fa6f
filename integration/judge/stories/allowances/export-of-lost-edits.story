mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada sets title/Note to {"x":5}
4. the room is exported
5. every process is killed and started
6. Bob connects
7. Bob sets title/Note to {"y":6}
8. the store is lost, and the export is served as the data folder
9. Bob connects
