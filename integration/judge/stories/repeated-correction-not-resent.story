mode roles
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. Sue connects
4. Tess connects
5. Max connects
6. the room is exported
7. Sam adds {"e16/Note":{"x":17,"y":18,"text":"t19"}}
8. a script of Max sends {"frame/Place":{"_exists":true,"_version":null,"to":null,"x":35}} as assistant
9. Sam connects
10. Sue adds {"e57/Pin":{"to":"e16","text":"t59"}}
11. the store is lost, and the export is imported
12. Max sets e57/Pin to {"to":"frame"}
13. Max connects
14. Max sets frame/Place to {"x":72}
15. every process is killed, and finds its files dated in the future
16. Max connects
17. Tess connects
