mode all
1. the backend creates the room from the template
2. the backend patches {"b/Frame":{"_exists":true,"_version":null,"parent":null,"position":[0,0],"level":0,"shape":"oval","name":"b"}}
3. the backend patches {"a/Frame":{"_exists":true,"_version":null,"parent":"b","position":[0,0],"level":0,"shape":"oval","name":"a"}}
4. Tess, Max connect at the same time
5. Max sets a/Frame to {"parent":null}
6. Tess sets b/Frame to {"parent":"a"}
7. the backend reverts Max after line 4 and up to line 6
