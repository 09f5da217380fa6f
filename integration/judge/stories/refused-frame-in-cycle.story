mode mixed
1. the backend creates the room from the template
2. Bob will reach node 0 in 10 ms, and get messages 17 ms apart
3. Ada, Bob, Cleo, Careless connect at the same time
4. Cleo adds {"e13/Badge":{"level":255}}
5. Cleo adds {"e23/Frame":{"parent":null,"position":[25,1e+300],"level":26,"shape":"oval","name":"n28"}}
6. the backend sends {"e32/Frame":{"_exists":true,"_version":null,"parent":"e23","position":[34,1e+300],"level":255,"shape":"square","name":"n37"}} as a JSON Patch
7. Careless adds {"e39/Frame":{"parent":"e32","position":[41,-5.125],"level":-1,"shape":"square","name":"xxxxxxxxxxxxxxxxx"}}
8. Bob adds {"e43/Frame":{"parent":"e39","position":[45,1e+300],"level":0,"shape":"oval","name":"<b onclick=\"\">"}}
9. Bob adds {"e51/Frame":{"parent":"e43","position":[53,1e+300],"level":0,"shape":"oval","name":"n56"}}
10. Careless sets e23/Frame to {"parent":"e39"}
11. the backend patches {"e76/Frame":{"_exists":true,"_version":null,"parent":null,"position":[78,-9.75],"level":255,"shape":"oval","name":"<b onclick=\"\">"}}
12. Ada sets e39/Frame to {"parent":"e76"}
13. Ada undoes
14. Bob goes offline
15. Bob adds {"e162/Frame":{"parent":"e43","position":[164,1e+300],"level":255,"shape":"oval","name":"<b onclick=\"\">"}}
16. the backend restores its copy of the room after line 12
17. Bob adds {"e178/Frame":{"parent":"e23","position":[180,1e+300],"level":0,"shape":"oval","name":"n183"}}
18. Bob sets e76/Frame to {"parent":"e178"}
19. Bob connects
