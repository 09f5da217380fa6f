mode rules
1. the backend creates the room from the template
2. Ada, Careless connect at the same time
3. the backend patches {"e12/Frame":{"_exists":true,"_version":null,"parent":null,"position":[14,1e+300],"level":255,"shape":"oval","name":"<b onclick=\"\">"}}
4. Careless adds {"e25/Frame":{"parent":null,"position":[26,-3.25],"level":-1,"shape":"square","name":"xxxxxxxxxxxxxxxxx"}}
5. Ada adds {"e29/Frame":{"parent":"e12","position":[31,-3.875],"level":0,"shape":"oval","name":"n34"}}
6. the room is exported
7. the store is lost, and the export is served as the data folder
8. Careless connects
9. Careless sets e29/Frame to {"parent":"e25"}
10. Careless sets e25/Frame to {"parent":"e29"}
11. 0 ms later, every process is killed and started
12. Careless connects
