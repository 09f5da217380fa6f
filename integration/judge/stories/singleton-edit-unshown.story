mode all
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess connects
4. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
5. the backend deletes the room and creates it empty
6. Tess connects
7. every process is killed and started
8. Tess sets SINGLETON/Board to {"x":65}
9. the backend restores its copy of the room after line 4
10. Tess reloads
11. Tess connects
