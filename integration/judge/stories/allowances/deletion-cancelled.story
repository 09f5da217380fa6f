mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada adds {"note/Note":{"x":1,"y":2,"text":"new"}}
4. 0 ms later, Ada goes offline
5. Ada deletes note
6. Ada connects
7. the room must have {"note/Note":{"_exists":false}}
