mode roles
1. the backend creates the room from the template
2. Sam adds {"e54/Note":{"x":57,"y":58,"text":"t59"}}
3. Sue connects
4. Sam will reach node 0 in 10 ms, and get messages 0 ms apart
5. Sam connects
6. Max connects
7. Sue adds {"e116/Pin":{"to":"e54","text":"t118"}}
8. the room is exported
9. the backend restores its copy of the room after line 1
10. the store is lost, and the export is imported
11. Max will reach node 0 in 30 ms, and get messages 0 ms apart
12. Max, Sam connect at the same time
