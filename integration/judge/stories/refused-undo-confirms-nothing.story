mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess connects
4. Tess deletes title
5. every process is killed and started
6. Sam connects
7. Sam adds {"note/Note":{"x":1,"y":2,"text":"new"}}
8. every process is killed and started
9. Sam deletes title
10. Sam undoes
11. Sam connects
12. Tess connects
13. the room must have {"title/Note":{"_exists":false}}
