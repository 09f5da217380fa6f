mode roles
1. the backend creates the room from the template
2. every process is killed and started
3. a script of Sam claims to be 1 changes ahead, and answers the resync with {"title/Note":{"text":"forged"}} as student
