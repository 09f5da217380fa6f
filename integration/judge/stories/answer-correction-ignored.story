mode rules
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada, Careless connect at the same time
4. the backend patches {"e12/Frame":{"_exists":true,"_version":null,"parent":null,"position":[14,1e+300],"level":255,"shape":"oval","name":"<b onclick=\"\">"}}
5. Careless adds {"e25/Frame":{"parent":null,"position":[26,-3.25],"level":-1,"shape":"square","name":"xxxxxxxxxxxxxxxxx"}}
6. Ada adds {"e29/Frame":{"parent":"e12","position":[31,-3.875],"level":0,"shape":"oval","name":"n34"}}
7. the room is exported
8. the store is lost, and the export is served as the data folder
9. Careless connects
10. Careless sets e29/Frame to {"parent":"e25"}
11. Careless sets e25/Frame to {"parent":"e29"}
12. 0 ms later, every process is killed and started
13. Careless connects
