mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada connects
4. Ada deletes title
5. every process is killed and started
6. the backend patches {"line/Stroke":{"x":5}}
7. Bob connects
8. Bob deletes title
9. Bob undoes
10. every process is killed and started
11. Bob connects
12. Ada connects
13. the room must have {"title/Note":{"x":1}}
