# Ada's connection ends before her answer to the resync is acknowledged. The answer does not return as an edit.
mode module
the backend creates the room from the template
the room is exported
Ada will reach node 0 in 100 ms, and get messages 0 ms apart
Ada connects
Ada sets title/Note to {"x":5}
the store is lost, and the export is imported
Ada connects
480 ms later, Ada goes offline
Bob connects
Bob sets title/Note to {"x":6}
Ada connects
