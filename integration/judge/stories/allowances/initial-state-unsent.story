mode single
1. the backend creates the room empty
2. Cleo starts afresh with persistence
3. Cleo connects
