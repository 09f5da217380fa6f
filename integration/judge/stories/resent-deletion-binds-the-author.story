mode roles
1. the backend creates the room from the template
2. Sam will reach node 0 in 10 ms, and get messages 17 ms apart
3. Sue connects
4. the room is exported
5. Tess will reach node 0 in 30 ms, and get messages 0 ms apart
6. Tess connects
7. Tess adds {"e184/Layer":{"locked":true,"text":"t186"}}
8. Sam gets a token as cleaner
9. every process is killed and started
10. Sue sets e184/Layer to {"locked":false}
11. the backend deletes the room and creates it empty
12. a script of Sue sends {"e104/Note":{"_exists":true,"_version":null,"x":246,"y":247,"text":"t248"}} as student
13. Sam connects
14. the store is lost, and the export is imported
15. Tess, Sam, Sue connect at the same time
