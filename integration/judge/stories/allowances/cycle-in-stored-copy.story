mode rules
1. the backend creates the room from the template
2. the backend patches {"e35/Frame":{"_exists":true,"_version":null,"parent":null,"position":[37,1e+300],"level":38,"shape":"oval","name":"n40"}}
3. Cleo connects
4. Ada connects
5. a reckless script sends {"e57/Frame":{"_exists":true}} with the presence {}
6. Cleo sets e35/Frame to {"parent":"e57"}
7. Ada goes offline
8. Ada deletes e57
9. Ada undoes
10. Ada sets e57/Frame to {"parent":"e35"}
11. Ada reloads
