mode single
1. the backend creates the room from the template
2. Bob will reach node 0 in 30 ms, and get messages 17 ms apart
3. Cleo sets SINGLETON/Board to {"text":"t73"}
4. Cleo connects
5. the backend deletes the room and creates it empty
6. Bob, Cleo, Ada connect at the same time
7. Bob sets SINGLETON/Board to {"text":"t115"}
8. 17 ms later, Ada sets SINGLETON/Board to {"text":"t117"}
9. 17 ms later, Cleo sets SINGLETON/Board to {"text":"t118"}
10. Cleo reloads
