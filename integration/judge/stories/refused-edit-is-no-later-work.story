mode rules
1. the backend creates the room from the template
2. Bob, Careless connect at the same time
3. the backend patches {"e16/Frame":{"_exists":true,"_version":null,"parent":null,"position":[18,-2.25],"level":19,"shape":"square","name":"<b onclick=\"\">"}}
4. Bob adds {"e26/Frame":{"parent":"e16","position":[28,-3.5],"level":29,"shape":"oval","name":"<b onclick=\"\">"}}
5. the room is exported
6. Careless sets e26/Frame to {"name":"éééééééééééééééééééé"}
7. 0 ms later, Careless goes offline
8. the backend restores its copy of the room after line 2
9. the store is lost, and the export is imported
10. Careless, Bob connect at the same time
