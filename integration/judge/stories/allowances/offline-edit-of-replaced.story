mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada sets frame/Box to {"text":"a"}
4. Ada goes offline
5. the backend restores its copy of the room after line 1
6. Ada sets frame/Box to {"text":"b"}
7. Ada connects
