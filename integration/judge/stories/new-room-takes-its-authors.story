mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess connects
4. Tess adds {"e83/Layer":{"locked":true,"text":"t85"}}
5. Tess adds {"e86/Place":{"to":"e83","x":91}}
6. every process is killed, and finds its files dated in the future
7. Sue adds {"e86/Layer":{"locked":true,"text":"t141"}}
8. Sue connects
9. the backend deletes the room and creates it as it was after line 5
