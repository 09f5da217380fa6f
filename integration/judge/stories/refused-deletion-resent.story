mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess adds {"e41/Note":{"x":44,"y":45,"text":"t46"}}
4. the room is exported
5. Sue, Tess connect at the same time
6. the store is lost, and the export is imported
7. Sue deletes e41 and unbinds its arrows
8. a script of Max sends {"e11/Pin":{"text":"t208","to":"title"}} as teacher
9. Sue connects
10. every process is killed, and finds its files dated in the future
11. Sue connects
12. Tess connects
