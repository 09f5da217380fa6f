mode rules
1. the backend creates the room from the template
2. the backend sends {"line/Stroke":{"_exists":false}} as a JSON Patch
3. the room is exported
4. the backend deletes the room and creates it as it was after line 1
5. Ada, Cleo connect at the same time
6. Cleo goes offline
7. Ada sets line/Stroke to {"points":[1,2,3,101,5,98,7,8]}
8. Ada goes offline
9. Ada undoes
10. the store is lost, and the export is served as the data folder
11. Cleo, Ada connect at the same time
