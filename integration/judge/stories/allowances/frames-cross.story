mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"a"}}
3. the backend patches {"b/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"b"}}
4. Bob will reach node 0 in 0 ms, and get messages 17 ms apart
5. Ada, Bob connect at the same time
6. Ada sets a/Frame to {"parent":"b"}
7. 0 ms later, Bob sets b/Frame to {"parent":"a"}
