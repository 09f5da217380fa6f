mode rules
1. the backend creates the room from the template
2. Cleo connects
3. the room is exported
4. a reckless script sends {"e39/Card":{"_exists":true}} with the presence {}
5. every process is killed and started
6. Ada connects
7. Cleo deletes e39
8. Cleo undoes
9. the backend restores the room with the reckless changes {"e39/Card":{"done":true}}
10. the store is lost, and the export is imported
11. Ada, Cleo connect at the same time
