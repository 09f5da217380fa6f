mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada deletes title
4. every process is killed and started
5. the backend patches {"line/Stroke":{"x":5}}
6. Bob connects
7. Bob deletes title
8. Bob undoes
9. every process is killed and started
10. Bob connects
11. Ada connects
