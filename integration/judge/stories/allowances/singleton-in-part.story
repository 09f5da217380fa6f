mode rules
1. the backend creates the room from the template
2. the room is exported
3. Ada connects
4. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
5. the backend deletes the room and creates it empty
6. Ada connects
7. every process is killed and started
8. Ada sets SINGLETON/Board to {"x":35}
9. the store is lost, and the export is served as the data folder
10. Ada, Cleo connect at the same time
11. Cleo reloads
