mode mixed
1. the backend creates the room from the template
2. a reckless script sends {"e49/Card":{"_exists":true}} with the presence {}
3. Careless connects
4. the room is exported
5. Cleo connects
6. a reckless script sends {"e49/Card":{"_exists":true,"link":"/boards/105"}} with the presence {}
7. Cleo goes offline
8. a reckless script sends {"e57/Frame":{"shape":"square"}} with the presence {}
9. the store is lost, and the export is imported
10. Careless sets e49/Card to {"link":" Java\tScript:alert(1)"}
11. Careless, Cleo connect at the same time
