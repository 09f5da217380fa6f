mode single
1. the backend creates the room from the template
2. the backend patches {"title/Note":{"x":5}}
3. Cleo starts afresh without persistence
4. Cleo connects
5. the room must have {"title/Note":{"x":5}}
