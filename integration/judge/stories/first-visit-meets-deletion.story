mode single
1. the backend creates the room from the template
2. Bob connects
3. every process is killed and started
4. Bob deletes frame
5. Cleo, Bob connect at the same time
