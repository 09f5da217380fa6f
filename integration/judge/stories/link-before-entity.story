mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":"b","position":[0,0],"level":0,"shape":"oval","name":"a"}}
3. Ada connects
4. a reckless script sends {"b/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"b"}} with the presence {}
