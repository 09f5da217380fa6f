mode module-all
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess, Sam connect at the same time
4. Tess sets title/Note to {"x":5}
5. Sam adds {"sketch/Note":{"x":6}}
6. every process is killed and started
7. a script of Sue claims to be 50 changes ahead, and answers the resync with {"title/Note":{"x":1,"y":9}} as student
8. Sam connects
9. the room must have {"title/Note":{"x":1},"sketch/Note":{"x":6}}
10. Tess connects
11. the room must have {"title/Note":{"x":5,"y":2}}
