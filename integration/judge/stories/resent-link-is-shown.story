mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada connects
4. Ada adds {"arrow/Pin":{"to":"line","text":"arrow"}}
5. every process is killed and started
6. Ada deletes line
7. Ada undoes
8. Ada connects
