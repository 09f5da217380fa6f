# Sue may only move Tess's entity. Her edit must not clear its lost link, which Tess then brings back.
mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess, Sam, Sue connect at the same time
4. Sue adds {"e37/Layer":{"locked":true,"text":"t39"}}
5. Sam adds {"e63/Layer":{"locked":true,"text":"t65"}}
6. the backend deletes the room and creates it empty
7. Sue connects
8. Tess adds {"e81/Pin":{"to":"e37","text":"t83"},"e81/Place":{"to":"e63","x":85}}
9. Tess connects
10. Sue sets e81/Place to {"to":null}
11. 0 ms later, every process is killed and started
12. Sue connects
13. Tess connects
