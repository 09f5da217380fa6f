mode rules
1. the node runs without a write-ahead log
2. the backend creates the room empty, and patches the template into it
3. Ada connects
4. the backend restores the room with the reckless changes {"e11/Badge":{"_exists":true},"e12/Frame":{"_exists":true}}
5. a reckless script sends {"e28/Frame":{"_exists":true}} with the presence {}
6. Ada adds {"e43/Card":{"html":"<p style=\"text-align: center;\"><em>44</em><br></p>","link":"https://example.com/?a=45&b=javascript:","tags":[],"points":[47,47,47,47],"done":false}}
7. every node is stopped and started
8. a reckless script sends {"e55/Frame":{"_exists":true}} with the presence {}
9. Ada adds {"e56/Frame":{"parent":null,"position":[58,1e+300],"level":59,"shape":"oval","name":"n61"}}
10. Cleo adds {"e73/Badge":{"level":74}}
11. Ada adds {"e87/Frame":{"parent":"e12","position":[89,1e+300],"level":255,"shape":"oval","name":"éééééééé"}}
12. Ada, Cleo connect at the same time
13. every process is killed, and finds its files dated in the future
14. Ada sets e73/Badge to {"level":0}
15. a reckless script sends {"e167/Frame":{"_exists":true}} with the presence {}
16. Cleo, Ada connect at the same time
