mode roles
1. the backend creates the room from the template
2. Sam connects
3. Tess gets a token as student
4. Sam adds {"e53/Layer":{"locked":true,"text":"t55"}}
5. 0 ms later, Sam goes offline
6. the backend restores its copy of the room after line 2
7. the room is exported
8. Tess, Sam connect at the same time
9. Sam adds {"e141/Place":{"to":null,"x":145}}
10. the store is lost, and the export is imported
11. Tess adds {"e141/Layer":{"locked":false,"text":"t200"}}
12. Tess sets e141/Place to {"to":"e53"}
13. Tess sets e53/Layer to {"text":"t287"}
14. Tess connects
