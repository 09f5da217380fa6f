mode roles
1. the backend creates the room from the template
2. Tess, Sam, Sue connect at the same time
3. Sam gets a token as cleaner
4. the room is exported
5. Sam adds {"e288/Note":{"x":291,"y":292,"text":"t293"}}
6. Tess goes offline
7. Sam goes offline
8. the backend patches {"e288/Note":{"y":359,"text":"t360"}}
9. the store is lost, and the export is imported
10. Sue connects
11. Sam connects
12. Tess connects
