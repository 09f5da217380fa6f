mode roles
1. the backend creates the room from the template
2. Sam, Sue connect at the same time
3. the room is exported
4. Sue adds {"e145/Layer":{"locked":true,"text":"t147"}}
5. the backend deletes the room and creates it as it was after line 1
6. Sue undoes
7. the store is lost, and the export is served as the data folder
8. Sue connects
9. Sam connects
