mode roles
1. the backend creates the room from the template
2. Tess, Sue, Max connect at the same time
3. the room is exported
4. Sue adds {"e59/Place":{"to":null,"x":64}}
5. Tess sets SINGLETON/Board to {"text":"t65"}
6. Sue gets a token as commenter
7. the store is lost, and the export is imported
8. Sue will reach node 0 in 30 ms, and get messages 0 ms apart
9. Sue, Max connect at the same time
10. every process is killed, and finds its files dated in the future
11. Sue connects
12. Tess reloads and connects at once
