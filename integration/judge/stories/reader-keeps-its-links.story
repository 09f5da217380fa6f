mode single
1. the backend creates the room from the template
2. Ada, Viewer connect at the same time
3. Ada adds {"arrow/Pin":{"to":"line","text":"arrow"}}
4. Viewer goes offline
5. Viewer deletes line
6. Viewer undoes
7. Viewer connects
