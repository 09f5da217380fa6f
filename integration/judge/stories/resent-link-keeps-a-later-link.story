mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"a"}}
3. the backend patches {"b/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"b"}}
4. the room is exported
5. the backend patches {"a/Frame":{"parent":"b"}}
6. Ada will reach node 0 in 10 ms, and get messages 17 ms apart
7. Ada connects
8. the store is lost, and the export is imported
9. Bob connects
10. Bob sets b/Frame to {"parent":"a"}
11. Ada connects
