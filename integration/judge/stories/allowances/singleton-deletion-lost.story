mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada sets SINGLETON/Board to {"x":1}
4. Ada sets SINGLETON/Board to {"x":0}
5. Ada goes offline
6. the backend patches {"SINGLETON/Board":{"text":"kept"}}
7. the room is exported
8. the backend deletes the room and creates it empty
9. Ada connects
10. Ada goes offline
11. Ada sets SINGLETON/Board to {"x":2}
12. the store is lost, and the export is served as the data folder
13. Ada connects
