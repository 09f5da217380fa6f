mode roles
1. the backend creates the room from the template
2. Tess connects
3. Tess adds {"e11/Layer":{"locked":true,"text":"t13"}}
4. Tess adds {"e11/Place":{"to":null,"x":109}}
5. the room is exported
6. Tess sets e11/Place to {"to":"e11"}
7. Sam adds {"e155/Place":{"to":null,"x":159}}
8. the store is lost, and the export is imported
9. Sam connects
10. a script of Tess claims to be 1 changes ahead, and answers the resync with {"e11/Place":{"to":null}} as assistant
11. Tess connects
