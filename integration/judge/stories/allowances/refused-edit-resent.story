mode roles
1. the backend creates the room from the template
2. Tess, Sam connect at the same time
3. Tess adds {"note/Note":{"x":1,"y":2,"text":"new"}}
4. every process is killed and started
5. Sam sets note/Note to {"text":"scribble"}
6. Sam connects
