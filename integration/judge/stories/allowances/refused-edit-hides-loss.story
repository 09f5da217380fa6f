mode roles
1. the backend creates the room from the template
2. Tess, Sam connect at the same time
3. Tess sets title/Note to {"x":5}
4. every process is killed and started
5. Sam sets title/Note to {"x":6}
6. Sam connects
