mode roles
1. the backend creates the room from the template
2. Max gets a token as cleaner
3. Max adds {"e20/Layer":{"locked":false,"text":"t22"}}
4. Tess, Max connect at the same time
5. Tess sets e20/Layer to {"locked":true}
6. the room is exported
7. the backend deletes the room and creates it as it was after line 1
8. Tess, Max connect at the same time
9. Max sets SINGLETON/Board to {"x":61}
10. a script of Max sends {"e20/Place":{"_exists":true,"_version":null,"to":null,"x":69}} as cleaner
11. the store is lost, and the export is imported
12. Max deletes e20 and unbinds its arrows
13. Tess will reach node 0 in 10 ms, and get messages 17 ms apart
14. Max, Tess connect at the same time
