# Sam's refused edit equals the default of the field that the room leaves out. It is no edit, so Tess's later copy wins.
mode roles
1. the backend creates the room from the template
2. Sue adds {"e166/Place":{"to":null,"x":170}}
3. the room is exported
4. Max gets a token as cleaner
5. Max, Sue, Tess, Sam connect at the same time
6. Max adds {"e221/Layer":{"locked":true,"text":"t223"}}
7. Tess sets e166/Place to {"to":"e221"}
8. the backend deletes the room and creates it as it was after line 5
9. Sam sets e166/Place to {"to":null}
10. Tess connects
11. the store is lost, and the export is served as the data folder
12. Sam, Sue, Tess connect at the same time
