mode rules
1. the backend creates the room from the template
2. a reckless script sends {"card/Card":{"_exists":true}} with the presence {}
3. Ada connects
4. Ada sets card/Card to {"done":true}
5. the room is exported
6. the backend restores its copy of the room after line 2
7. the store is lost, and the export is served as the data folder
8. Ada connects
