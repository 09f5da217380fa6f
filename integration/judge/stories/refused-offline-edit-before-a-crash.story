mode all
1. the backend creates the room from the template
2. a reckless script sends {"e61/Frame":{"_exists":true,"parent":null}} with the presence {}
3. Sam connects
4. a script of Sam sends {"e71/Frame":{"_exists":true,"_version":null,"parent":null,"position":[214,-26.75],"level":0,"shape":"oval","name":"éééééééé"}} as student
5. every node is stopped and started
6. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
7. Sam sets e61/Frame to {"parent":"e71"}
8. Sam connects
9. every process is killed and started
10. Sam connects
