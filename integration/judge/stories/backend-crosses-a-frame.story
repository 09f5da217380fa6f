mode rules
1. the backend creates the room from the template
2. Cleo connects
3. Careless, Bob connect at the same time
4. Careless adds {"e25/Frame":{"parent":null,"position":[26,-3.25],"level":0,"shape":"star","name":"xxxxxxxxxxxxxxxxx"}}
5. Cleo adds {"e39/Frame":{"parent":null,"position":[41,-5.125],"level":0,"shape":"square","name":"n44"}}
6. the backend sends {"e82/Frame":{"_exists":true,"_version":null,"parent":"e25","position":[84,1e+300],"level":85,"shape":"square","name":"éééééééé"}} as a JSON Patch
7. Bob sets e25/Frame to {"level":255}
8. Bob sets e25/Frame to {"parent":"e39"}
9. 0 ms later, Bob hides the tab
10. the backend patches {"e39/Frame":{"parent":"e82"}}
