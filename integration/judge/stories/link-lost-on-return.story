mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada goes offline
4. Ada adds {"arrow/Pin":{"to":"line","text":"arrow"}}
5. Ada deletes line
6. Ada undoes
7. Ada connects
