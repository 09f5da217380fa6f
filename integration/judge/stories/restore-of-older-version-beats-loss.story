mode mixed-all
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. Max will reach node 0 in 10 ms, and get messages 17 ms apart
4. Tess, Sam, Max connect at the same time
5. Sam adds {"e14/Layer":{"locked":true,"text":"t16"}}
6. the backend restores the room with the reckless changes {"e25/Card":{"_exists":false}}
7. every process is killed and started
8. Tess sets e14/Layer to {"text":"t156"}
9. Max sets frame/Box to {"width":158}
10. the backend copies the room, deletes it and copies it back
11. Tess connects
12. every process is killed and started
13. Tess, Max connect at the same time
14. every process is killed and started
15. the backend restores frame/Box as after line 5
16. Tess connects
