mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada adds {"arrow/Pin":{"to":"title","text":"arrow"}}
4. Ada deletes title
