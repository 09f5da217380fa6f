mode roles
1. the backend creates the room from the template
2. Sam connects
3. Sam adds {"note/Note":{"x":1,"y":2,"text":"new"}}
4. every process is killed and started
5. a script of Sam claims to be 1 changes ahead, and answers the resync with {"title/Note":{"text":"forged"}} as student
6. every process is killed and started
7. a script of Sam claims to be 1 changes ahead, and answers the resync with {"title/Note":{"text":"forged"}} as student
8. Sam connects
9. Sam sets note/Note to {"x":5}
