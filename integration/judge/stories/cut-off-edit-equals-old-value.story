mode all
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. a reckless script sends {"e41/Frame":{"_exists":true,"parent":null}} with the presence {}
4. a script of Sam sends {"e65/Frame":{"_exists":true,"_version":null,"parent":null,"position":[68,-8.5],"level":0,"shape":"oval","name":"éééééééé"}} as cleaner
5. a reckless script sends {"e41/Frame":{"parent":"e65"}} with the presence {}
6. Sam connects
7. Tess connects
8. the backend restores its copy of the room after line 4
9. Tess adds {"e135/Frame":{"parent":null,"position":[137,1e+300],"level":0,"shape":"square","name":"éééééééé"}}
10. Sam goes offline
11. Sam sets e41/Frame to {"parent":"e65"}
12. Sam connects
13. Sam sets title/Note to {"y":148}
14. 0 ms later, every process is killed and started
15. Sam connects
