mode single
1. the backend creates the room from the template
2. the backend patches {"title/Note":{"_exists":false}}
3. the room is exported
4. the backend restores its copy of the room after line 1
5. Cleo sets title/Note to {"x":5}
6. Cleo connects
7. the store is lost, and the export is imported
8. Cleo connects
