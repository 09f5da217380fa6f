mode all
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"a"}}
3. the backend patches {"b/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"b"}}
4. Tess, Sam connect at the same time
5. Sam goes offline
6. Sam sets a/Frame to {"parent":"b"}
7. Tess sets b/Frame to {"parent":"a"}
8. Sam connects
