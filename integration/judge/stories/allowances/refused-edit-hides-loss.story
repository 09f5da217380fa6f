mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess, Sam connect at the same time
4. Tess adds {"hint/Note":{"x":5}}
5. every process is killed and started
6. Sam sets hint/Note to {"x":6}
7. Sam connects
