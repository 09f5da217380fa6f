mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess connects
4. the backend patches {"e34/Place":{"_exists":true,"_version":null,"to":null,"x":38}}
5. the backend patches {"e39/Layer":{"_exists":true,"_version":null,"locked":true,"text":"t41"}}
6. Max connects
7. Tess deletes e34 and unbinds its arrows
8. every process is killed and started
9. Tess undoes
10. Tess connects
11. Tess sets e34/Place to {"to":"e39"}
12. Max deletes e39 and unbinds its arrows
13. Max undoes
14. Max connects
