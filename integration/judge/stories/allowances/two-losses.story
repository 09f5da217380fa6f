mode single
1. the backend creates the room from the template
2. the room is exported
3. Ada, Bob connect at the same time
4. Ada sets title/Note to {"x":5}
5. Bob goes offline
6. Ada sets title/Note to {"x":6}
7. the store is lost, and the export is imported
8. Bob sets title/Note to {"y":7}
9. Bob connects
10. the store is lost, and the export is imported
11. Ada connects
12. Bob connects
