mode roles
1. the backend creates the room from the template
2. Sue connects
3. a script of Sue sends {"e14/Layer":{"_exists":true,"_version":null,"locked":true,"text":"t16"}} as teacher
4. the room is exported
5. the backend deletes the room and creates it empty
6. Sue gets a token as cleaner
7. Sue adds {"e151/Place":{"to":"e14","x":156}}
8. Tess, Sue connect at the same time
9. the store is lost, and the export is served as the data folder
10. Sue sets e151/Place to {"to":null}
11. Sue connects
12. Tess connects
