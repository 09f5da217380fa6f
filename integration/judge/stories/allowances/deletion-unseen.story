mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada, Bob connect at the same time
4. Bob hides the tab
5. the backend patches {"note/Note":{"_exists":true,"_version":null,"x":1,"y":2,"text":"new"}}
6. Ada deletes note
7. Bob shows the tab
8. every process is killed and started
9. Bob connects
