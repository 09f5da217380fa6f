# Ada's second edit is applied, but she never hears so. Its receipt outlasts her tab and the node, so Bob's later value stays.
mode module
the backend creates the room from the template
Ada will reach node 0 in 100 ms, and get messages 0 ms apart
Ada, Bob connect at the same time
Ada sets title/Note to {"x":4}
Ada sets title/Note to {"x":5}
0 ms later, Ada goes offline
Bob sets title/Note to {"x":6}
Ada reloads
every process is killed and started
Ada connects
