mode roles
1. the backend creates the room from the template
2. Tess, Sam connect at the same time
3. the room is exported
4. Sam adds {"e99/Place":{"to":null,"x":103}}
5. the store is lost, and the export is served as the data folder
6. Tess connects
7. the room is exported
8. Sam connects
9. Sam sets e99/Place to {"x":265}
10. 0 ms later, Sam goes offline
11. Sam undoes
12. the store is lost, and the export is imported
13. Sam connects
14. Tess connects
15. the room must have {"e99/Place":{"x":103}}
