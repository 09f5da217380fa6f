mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada connects
4. Ada sets SINGLETON/Board to {"x":5}
5. every process is killed and started
6. the backend restores its copy of the room after line 2
7. Ada connects
