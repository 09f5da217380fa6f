mode cluster
1. the backend creates the room from the template
2. every node is stopped and started
3. Ada connects
4. Ada sets title/Note to {"x":5}
5. the room is exported
6. every process is killed and started
7. Bob connects
8. Bob sets title/Note to {"y":6}
9. the store is lost, and the export is imported
10. Bob connects
