mode roles
1. the backend creates the room from the template
2. Sue connects
3. Sue adds {"e84/Note":{"x":87,"y":88,"text":"t89"}}
4. the room is exported
5. the backend restores its copy of the room after line 2
6. every process is killed and started
7. Sam connects
8. the backend restores its copy of the room after line 4
9. the backend deletes the room and creates it empty
10. Max connects
11. the store is lost, and the export is imported
12. Max connects
13. Sam connects
14. Sue connects
