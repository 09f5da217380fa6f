mode roles
1. the backend creates the room from the template
2. Tess, Sue, Max connect at the same time
3. Sue adds {"e98/Layer":{"locked":false,"text":"t100"}}
4. Max sets e98/Layer to {"locked":true}
5. the room is exported
6. Tess adds {"e272/Place":{"to":"e98","x":277}}
7. Max sets e272/Place to {"to":null}
8. the backend deletes the room and creates it as it was after line 3
9. Tess connects
10. Max sets e272/Place to {"x":368}
11. the store is lost, and the export is served as the data folder
12. Max connects
13. Tess connects
