mode roles
1. the backend creates the room from the template
2. Max connects
3. Tess adds {"e23/Layer":{"locked":true,"text":"t25"}}
4. a script of Max sends {"line/Place":{"_exists":true,"_version":null,"to":null,"x":41}} as assistant
5. Max sets line/Stroke to {"points":[1,44,3,4,5,6,7,38]}
6. the room is exported
7. the backend deletes the room and creates it as it was after line 4
8. Tess connects
9. Tess sets line/Place to {"to":"e23"}
10. Max reloads and connects at once
11. the store is lost, and the export is served as the data folder
12. Max sets line/Stroke to {"points":[1,2,3,213,5,6,7,38]}
13. the store is lost, and the export is imported
14. Max connects
