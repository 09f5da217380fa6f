mode mixed
1. the backend creates the room from the template
2. the backend sends {"e17/Frame":{"_exists":true,"_version":null,"parent":null,"position":[19,-2.375],"level":0,"shape":"square","name":"éééééééé"}} as a JSON Patch
3. Careless connects
4. the room is exported
5. the backend copies the room, deletes it and copies it back
6. the backend restores the room with the reckless changes {"e17/Frame":{"name":[{},{}]}}
7. Careless sets e17/Frame to {"name":"xxxxxxxxxxxxxxxxx"}
8. Careless connects
9. the store is lost, and the export is imported
10. Careless connects
