mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Sam will reach node 0 in 0 ms, and get messages 17 ms apart
4. Tess connects
5. Tess sets SINGLETON/Board to {"x":5}
6. Sam connects
7. every process is killed and started
8. the backend deletes the room and creates it empty
9. Tess deletes frame
10. Tess undoes
11. Sam, Tess connect at the same time
