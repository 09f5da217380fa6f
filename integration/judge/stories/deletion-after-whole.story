mode single
1. the backend creates the room from the template
2. Ada, Bob, Viewer connect at the same time
3. Viewer goes offline
4. Bob goes offline
5. Ada deletes title
6. Ada undoes
7. Bob deletes title
8. Viewer, Bob connect at the same time
