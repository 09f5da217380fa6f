mode all
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. Max connects
4. Max gets a token as teacher
5. a reckless script sends {"e139/Frame":{"_exists":true}} with the presence {}
6. Max goes offline
7. Max sets e139/Frame to {"parent":null}
8. every process is killed and started
9. the backend restores the moment after line 3
10. Tess, Max connect at the same time
11. every process is killed and started
12. Tess connects
