mode single
1. the backend creates the room from the template
2. Viewer connects
3. the backend deletes the room and creates it as it was after line 1
4. Viewer sets line/Stroke to {"x":42}
5. Viewer connects
