mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess connects
4. the backend sends {"title/Note":{"_exists":false}} as a JSON Patch
5. the room is exported
6. the backend restores its copy of the room after line 3
7. the store is lost, and the export is served as the data folder
8. Sue, Tess connect at the same time
9. Tess sets SINGLETON/Board to {"x":106}
10. 0 ms later, Tess goes offline
11. Sue goes offline
12. Sue deletes title
13. every process is killed and started
14. Sue connects
15. Tess connects
