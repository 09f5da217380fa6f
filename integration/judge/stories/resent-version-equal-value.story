mode roles
1. the backend creates the room from the template
2. the backend patches {"frame/Box":{"_exists":true,"_version":null,"width":30,"text":"t31"}}
3. the room is exported
4. the backend deletes the room and creates it as it was after line 1
5. Tess connects
6. the store is lost, and the export is served as the data folder
7. Sam connects
8. Tess connects
