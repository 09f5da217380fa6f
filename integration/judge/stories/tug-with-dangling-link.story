# A published page shows a link that has crossed its own edit as null, since the link's target is gone.
mode roles
1. the backend creates the room from the template
2. Sue connects
3. a script of Max sends {"e49/Place":{"_exists":true,"_version":null,"to":null,"x":53}} as student
4. every process is killed and started
5. Tess connects
6. Sue deletes e49 and unbinds its arrows
7. Sue connects
8. a script of Max sends {"e109/Layer":{"_exists":true,"_version":null,"locked":true,"text":"t178"}} as member
9. Sue adds {"e189/Place":{"to":"e49","x":193}}
10. Tess deletes e49 and unbinds its arrows
11. Sue sets e189/Place to {"x":221}
12. 0 ms later, Tess sets e189/Place to {"to":"e109"}
