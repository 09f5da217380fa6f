mode roles
1. the backend creates the room from the template
2. Tess connects
3. the backend sends {"title/Note":{"_exists":false}} as a JSON Patch
4. the room is exported
5. the backend restores its copy of the room after line 2
6. the store is lost, and the export is served as the data folder
7. Sue, Tess connect at the same time
8. Tess sets SINGLETON/Board to {"x":106}
9. 0 ms later, Tess goes offline
10. Sue goes offline
11. Sue deletes title
12. every process is killed and started
13. Sue connects
14. Tess connects
