mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. the room is exported
4. Sam adds {"e88/Place":{"to":null,"x":92}}
5. Tess sets SINGLETON/Board to {"text":"t96"}
6. Sam connects
7. Sam sets e88/Place to {"x":100}
8. 0 ms later, every process is killed and started
9. Tess will reach node 0 in 30 ms, and get messages 17 ms apart
10. Tess connects
11. Sam connects
12. Sam goes offline
13. Sam sets e88/Place to {"x":128}
14. the backend patches {"SINGLETON/Board":{"text":"t131"}}
15. the store is lost, and the export is imported
16. Tess, Sam connect at the same time
