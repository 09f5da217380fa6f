# The undo sends the migrated width, which must bring its version along.
mode module
the backend creates the room from the template
Bob connects
Bob goes offline
Bob sets frame/Box to {"width":29}
Bob undoes
Bob connects
