mode rules
1. the backend creates the room from the template
2. Ada, Careless connect at the same time
3. a reckless script sends {"e18/Frame":{"_exists":true}} with the presence {}
4. Careless adds {"e22/Frame":{"parent":"e18","position":[23,-2.875],"level":255,"shape":"square","name":"xxxxxxxxxxxxxxxxx"}}
5. the room is exported
6. Ada adds {"e138/Frame":{"parent":"e22","position":[140,1e+300],"level":141,"shape":"square","name":"n143"}}
7. every process is killed and started
8. Cleo connects
9. the backend restores its copy of the room after line 4
10. the store is lost, and the export is served as the data folder
11. Careless sets e138/Frame to {"parent":"e138"}
12. Careless, Cleo connect at the same time
