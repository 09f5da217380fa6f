mode roles
1. the backend creates the room from the template
2. Tess, Sam, Sue connect at the same time
3. the room is exported
4. Sam adds {"e82/Note":{"x":85,"y":86,"text":"t87"}}
5. Sam goes offline
6. a script of Max sends {"e82/Note":{"text":"t139"}} as teacher
7. the store is lost, and the export is imported
8. Sue connects
9. Tess connects
10. Sam connects
