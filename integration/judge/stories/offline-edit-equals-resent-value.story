mode single
1. the backend creates the room from the template
2. the room is exported
3. Ada, Bob, Cleo connect at the same time
4. Ada adds {"e1/Note":{"x":1,"y":1,"text":"a"}}
5. Cleo goes offline
6. Ada sets e1/Note to {"x":2}
7. Ada goes offline
8. Ada sets e1/Note to {"x":1}
9. the store is lost, and the export is imported
10. Cleo, Ada connect at the same time
11. Bob connects
