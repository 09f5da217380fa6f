mode roles
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. Sue adds {"e14/Place":{"to":null,"x":18}}
4. Max gets a token as commenter
5. the backend sends {"frame/Box":{"_exists":true,"_version":null,"width":30,"text":"t31"}} as a JSON Patch
6. the room is exported
7. the backend restores its copy of the room after line 2
8. Tess, Sue, Sam connect at the same time
9. every process is killed and started
10. Max, Sam connect at the same time
11. the store is lost, and the export is imported
12. Max connects
13. Tess connects
