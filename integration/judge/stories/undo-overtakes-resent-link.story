mode roles
1. the backend creates the room from the template
2. the room is exported
3. the backend patches {"e112/Pin":{"_exists":true,"_version":null,"to":"title","text":"t114"}}
4. Max connects
5. Sam will reach node 0 in 0 ms, and get messages 17 ms apart
6. Sam connects
7. Sam goes offline
8. the backend sends {"e196/Note":{"_exists":true,"_version":null,"x":199,"y":200,"text":"t201"}} as a JSON Patch
9. the store is lost, and the export is imported
10. Max connects
11. Sam deletes title
12. Sam undoes
13. Sam connects
