mode rules
1. the backend creates the room from the template
2. Ada connects
3. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
4. the backend deletes the room and creates it empty
5. Ada connects
6. Ada goes offline
7. Ada sets SINGLETON/Board to {"text":"t37"}
8. Ada connects
9. 1500 ms later, nothing happens
10. Ada reloads
