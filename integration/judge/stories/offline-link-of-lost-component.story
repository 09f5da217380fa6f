mode rules
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Cleo connects
4. a reckless script sends {"e20/Frame":{"_exists":true}} with the presence {}
5. the backend restores the room with the reckless changes {"e15/Frame":{"__proto__":false}}
6. every node is stopped and started
7. Ada connects
8. Ada adds {"e60/Frame":{"parent":"e20","position":[62,1e+300],"level":63,"shape":"square","name":"n65"}}
9. every process is killed and started
10. Ada will reach node 0 in 30 ms, and get messages 17 ms apart
11. Cleo deletes e15
12. Cleo undoes
13. Ada sets e60/Frame to {"parent":"e15"}
14. Cleo connects
15. Ada connects
