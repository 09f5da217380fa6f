mode roles
1. the backend creates the room from the template
2. Sam connects
3. Sam adds {"note/Note":{"x":1,"y":2,"text":"new"}}
4. every process is killed and started
5. Sam connects
