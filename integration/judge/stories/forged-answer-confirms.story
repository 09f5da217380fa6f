mode roles
1. the backend creates the room from the template
2. Sue, Max connect at the same time
3. a script of Sam sends {"e20/Pin":{"_exists":true,"_version":null,"to":"line","text":"t22"}} as student
4. the room is exported
5. Max sets e20/Pin to {"to":"frame"}
6. the store is lost, and the export is served as the data folder
7. the backend patches {"e108/Place":{"_exists":true,"_version":null,"to":"e58","x":113}}
8. a script of Sam claims to be 1000000000 changes ahead, and answers the resync with {"e20/Pin":{"_exists":true,"_version":null,"to":"e71","text":"t133"}} as cleaner
9. Sue connects
