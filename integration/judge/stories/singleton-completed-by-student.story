# A student's answer completes a singleton. The teacher's later edit of it must still win against the next answer.
mode roles
1. the backend creates the room from the template
2. Sue will reach node 0 in 30 ms, and get messages 0 ms apart
3. Tess, Sue, Max connect at the same time
4. the room is exported
5. Max sets SINGLETON/Board to {"text":"t23"}
6. Max goes offline
7. Tess deletes title and unbinds its arrows
8. the store is lost, and the export is served as the data folder
9. Tess sets SINGLETON/Board to {"x":67}
10. Max gets a token as student
11. Tess will reach node 0 in 0 ms, and get messages 17 ms apart
12. Max will reach node 0 in 0 ms, and get messages 17 ms apart
13. Tess, Sue, Max connect at the same time
