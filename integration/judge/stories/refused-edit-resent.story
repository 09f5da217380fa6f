mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess, Sam connect at the same time
4. Tess adds {"note/Note":{"x":1,"y":2,"text":"new"}}
5. every process is killed and started
6. Sam sets note/Note to {"text":"scribble"}
7. Sam connects
