mode single
1. the backend creates the room from the template
2. Ada sets SINGLETON/Board to {"text":"t22"}
3. the room is exported
4. Bob connects
5. Bob sets SINGLETON/Board to {"x":49}
6. Bob sets SINGLETON/Board to {"x":51}
7. 0 ms later, every process is killed and started
8. Ada connects
9. the backend deletes the room and creates it as it was after line 1
10. Bob connects
11. the store is lost, and the export is imported
12. Bob, Ada connect at the same time
