mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess connects
4. Tess adds {"arrow/Pin":{"to":"title","text":"arrow"}}
5. Tess deletes title
6. every process is killed and started
7. Tess connects
