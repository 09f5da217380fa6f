mode roles
1. the backend creates the room from the template
2. Sam will reach node 0 in 0 ms, and get messages 17 ms apart
3. Sam connects
4. Sam sets title/Note to {"x":5}
5. 17 ms later, Sam goes offline
6. Sam connects
