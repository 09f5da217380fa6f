mode rules
1. the backend creates the room from the template
2. Ada, Cleo connect at the same time
3. the backend sends {"e24/Frame":{"_exists":true,"_version":null,"parent":null,"position":[26,1e+300],"level":27,"shape":"square","name":"éééééééé"}} as a JSON Patch
4. Cleo adds {"e30/Frame":{"parent":"e24","position":[32,1e+300],"level":0,"shape":"square","name":"n35"}}
5. every node is stopped and started
6. Ada adds {"e99/Frame":{"parent":"e30","position":[101,1e+300],"level":255,"shape":"oval","name":"éééééééé"}}
7. Ada deletes e30
8. Ada undoes
9. Ada sets e24/Frame to {"parent":"e99"}
10. Ada will reach node 0 in 0 ms, and get messages 17 ms apart
11. Ada connects
