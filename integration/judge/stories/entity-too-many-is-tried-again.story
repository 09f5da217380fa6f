mode rules
1. the backend creates the room from the template
2. Ada, Bob, Cleo, Careless connect at the same time
3. Bob adds {"e25/Frame":{"parent":null,"position":[27,1e+300],"level":28,"shape":"oval","name":"n30"}}
4. the room is exported
5. a reckless script sends {"e33/Frame":{"_exists":true}} with the presence {}
6. Careless adds {"e41/Badge":{"level":0}}
7. a reckless script sends {"e45/Card":{"_exists":true}} with the presence {}
8. Bob adds {"e87/Card":{"html":"<p style=\"text-align: center;\"><em>88</em><br></p>","link":"/boards/89","tags":["12345678","","ü"],"points":[91,91,91,91],"done":true}}
9. 0 ms later, every process is killed and started
10. Cleo adds {"e107/Frame":{"parent":"e25","position":[109,1e+300],"level":0,"shape":"square","name":"<b onclick=\"\">"}}
11. Careless deletes title
12. the store is lost, and the export is imported
13. the backend restores its copy of the room after line 7
14. Ada adds {"e148/Frame":{"parent":"e25","position":[150,1e+300],"level":255,"shape":"square","name":"n153"}}
15. Bob connects
16. a reckless script sends {"e155/Badge":{"_exists":true}} with the presence {}
17. Bob adds {"e162/Badge":{"level":163}}
18. Ada, Cleo, Careless connect at the same time
