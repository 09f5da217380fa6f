mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada sets title/Note to {"x":5}
4. 17 ms later, Ada sets title/Note to {"x":6}
5. 0 ms later, Ada goes offline
6. Ada sets title/Note to {"x":7}
7. Ada connects
8. the room must have {"title/Note":{"x":7}}
