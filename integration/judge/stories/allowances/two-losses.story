mode single
1. the backend creates the room from the template
2. the room is exported
3. Ada, Bob connect at the same time
4. Ada sets title/Note to {"x":5}
5. Bob goes offline
6. Ada sets title/Note to {"x":6}
7. the store is lost, and the export is imported
8. Bob connects
9. Bob sets title/Note to {"y":7}
10. Bob sets title/Note to {"y":8}
11. Bob sets title/Note to {"y":9}
12. the store is lost, and the export is imported
13. Ada connects
14. Bob connects
