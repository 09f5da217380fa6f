mode rules
1. the backend creates the room from the template
2. a reckless script sends {"e53/Card":{"_exists":true}} with the presence {}
3. the room is exported
4. a reckless script sends {"e53/Card":{"_exists":true,"points":{"0":1,"1":2}}} with the presence {}
5. Ada connects
6. the store is lost, and the export is imported
7. the backend restores the room with the reckless changes {"e118/Frame":{"_exists":true}}
8. Ada connects
9. the store is lost, and the export is served as the data folder
10. Ada connects
