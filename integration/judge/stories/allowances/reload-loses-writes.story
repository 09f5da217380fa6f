mode single
1. the backend creates the room from the template
2. Ada connects
3. 2000 ms pass
4. Ada goes offline
5. Ada sets title/Note to {"x":5}
6. Ada reloads
7. Ada connects
8. the room must have {"title/Note":{"x":5}}
