mode all
1. the backend creates the room from the template
2. Sue, Max connect at the same time
3. Sue adds {"e34/Frame":{"parent":null,"position":[36,-4.5],"level":37,"shape":"oval","name":"éééééééé"}}
4. Max sets e34/Frame to {"level":255,"shape":""}
5. 0 ms later, Max goes offline
6. Max connects
