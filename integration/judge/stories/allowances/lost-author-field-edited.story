mode roles
1. the backend creates the room from the template
2. Tess connects
3. the room is exported
4. Sam connects
5. Sam adds {"e133/Remark":{"author":"Sam","text":"t146"}}
6. the store is lost, and the export is imported
7. Tess sets e133/Remark to {"author":"Tess"}
8. Tess connects
