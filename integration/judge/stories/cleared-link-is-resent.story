mode rules
1. the backend creates the room from the template
2. the room is exported
3. the backend patches {"e54/Frame":{"_exists":true,"_version":null,"parent":"e22","position":[56,1e+300],"level":255,"shape":"square","name":"éééééééé"}}
4. the backend recklessly patches {"e66/Frame":{"_exists":true,"parent":"e47"}}
5. a reckless script sends {"e47/Frame":{"_exists":true},"e54/Frame":{"parent":"e47"}} with the presence {}
6. Ada will reach node 0 in 30 ms, and get messages 17 ms apart
7. Ada, Careless connect at the same time
8. Careless goes offline
9. Careless sets e47/Frame to {"parent":"e66"}
10. Ada sets e66/Frame to {"parent":"e47"}
11. the store is lost, and the export is imported
12. Ada, Careless connect at the same time
