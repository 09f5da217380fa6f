mode roles
1. the backend creates the room from the template
2. Tess connects
3. the backend patches {"e34/Place":{"_exists":true,"_version":null,"to":null,"x":38}}
4. the backend patches {"e39/Layer":{"_exists":true,"_version":null,"locked":true,"text":"t41"}}
5. Max connects
6. Tess deletes e34 and unbinds its arrows
7. every process is killed and started
8. Tess undoes
9. Tess connects
10. Tess sets e34/Place to {"to":"e39"}
11. Max deletes e39 and unbinds its arrows
12. Max undoes
13. Max connects
