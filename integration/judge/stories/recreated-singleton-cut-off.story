mode roles
1. the backend creates the room from the template
2. Max connects
3. Max sets SINGLETON/Board to {"text":"t27"}
4. Max goes offline
5. a script of Sam sends {"SINGLETON/Board":{"x":79}} as teacher
6. the room is exported
7. Max sets SINGLETON/Board to {"text":"t103"}
8. the backend deletes the room and creates it empty
9. Max connects
10. the store is lost, and the export is imported
11. Max connects
