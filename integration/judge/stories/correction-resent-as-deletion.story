mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess, Sue, Max connect at the same time
4. the room is exported
5. Sue adds {"e59/Place":{"to":null,"x":64}}
6. Tess sets SINGLETON/Board to {"text":"t65"}
7. Sue gets a token as commenter
8. the store is lost, and the export is imported
9. Sue will reach node 0 in 30 ms, and get messages 0 ms apart
10. Sue, Max connect at the same time
11. every process is killed, and finds its files dated in the future
12. Sue connects
13. Tess reloads and connects at once
