mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. every process is killed and started
4. a script of Sam claims to be 1 changes ahead, and answers the resync with {"title/Note":{"text":"forged"}} as student
