mode single
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. Ada sets title/Note to {"x":5}
4. Bob deletes title
5. Ada undoes
6. every process is killed and started
7. Ada connects
