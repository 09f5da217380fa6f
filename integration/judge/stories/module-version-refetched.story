# Bob learns of the older version by fetching the whole document. He must not supply that version without its values.
mode module
the node runs without a write-ahead log
the backend creates the room from the template
Bob, Cleo connect at the same time
Bob sets frame/Box to {"width":61}
the room is exported
Cleo adds {"e72/Box":{"width":73,"text":"t74"}}
every process is killed and started
Cleo connects
the backend restores its copy of the room after line 3
Bob connects
the store is lost, and the export is imported
Cleo connects
Bob connects
