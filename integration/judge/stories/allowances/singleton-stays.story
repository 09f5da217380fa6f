mode single
1. the backend creates the room from the template
2. Viewer connects
3. Viewer sets SINGLETON/Board to {"x":5}
