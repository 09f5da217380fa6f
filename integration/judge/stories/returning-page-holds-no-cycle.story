mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"a"},"b/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"b"},"c/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"c"}}
3. Ada, Bob connect at the same time
4. Ada goes offline
5. Ada sets b/Frame to {"parent":"c"}
6. Ada sets c/Frame to {"parent":"a"}
7. Bob sets a/Frame to {"parent":"b"}
8. Bob sets b/Frame to {"parent":"c"}
9. Ada connects
