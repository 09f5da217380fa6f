mode roles
1. the backend creates the room from the template
2. Sam will reach node 0 in 0 ms, and get messages 17 ms apart
3. Tess connects
4. Tess sets SINGLETON/Board to {"x":5}
5. Sam connects
6. every process is killed and started
7. the backend deletes the room and creates it empty
8. Tess deletes frame
9. Tess undoes
10. Sam, Tess connect at the same time
