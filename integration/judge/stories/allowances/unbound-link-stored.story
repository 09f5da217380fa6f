mode roles
1. the backend creates the room from the template
2. Tess connects
3. Tess adds {"arrow/Pin":{"to":"title","text":"arrow"}}
4. Tess deletes title
5. every process is killed and started
6. Tess connects
