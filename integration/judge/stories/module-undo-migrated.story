# The undo sends the migrated width, which must bring its version along.
mode module
1. the backend creates the room from the template
2. Bob connects
3. Bob goes offline
4. Bob sets frame/Box to {"width":29}
5. Bob undoes
6. Bob connects
