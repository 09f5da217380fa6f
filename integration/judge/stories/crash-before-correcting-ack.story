mode mixed-all
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess adds {"e16/Frame":{"parent":null,"position":[18,1e+300],"level":19,"shape":"square","name":"éééééééé"}}
4. a reckless script sends {"e24/Card":{"_exists":true},"e27/Frame":{"_exists":true,"parent":null}} with the presence {}
5. Sue, Tess connect at the same time
6. Sue goes offline
7. Sue sets e27/Frame to {"parent":"e16"}
8. Sue connects
9. Sue sets e24/Card to {"tags":["12345678","","ü"]}
10. 0 ms later, every process is killed and started
11. Sue connects
