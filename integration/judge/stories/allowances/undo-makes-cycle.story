mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"a"}}
3. the backend patches {"b/Frame":{"_exists":true,"_version":null,"parent":"a","position":[0,0],"level":0,"shape":"oval","name":"b"}}
4. Ada, Bob connect at the same time
5. Ada sets b/Frame to {"parent":null}
6. Bob sets a/Frame to {"parent":"b"}
7. Ada undoes
