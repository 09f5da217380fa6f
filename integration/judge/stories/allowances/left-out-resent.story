# Node 1 allows 14 entities, and node 0, which takes the import, only 11.
mode rules-cluster
1. the backend creates the room from the template
2. Ada will reach node 1 in 0 ms, and get messages 0 ms apart
3. the backend patches {"a/Note":{"_exists":true},"b/Note":{"_exists":true},"c/Note":{"_exists":true},"d/Note":{"_exists":true},"e/Note":{"_exists":true},"f/Note":{"_exists":true},"g/Note":{"_exists":true},"h/Note":{"_exists":true},"i/Note":{"_exists":true}}
4. the room is exported
5. the backend patches {"title/Note":{"x":5}}
6. Ada connects
7. the store is lost, and the export is imported
8. Ada connects
