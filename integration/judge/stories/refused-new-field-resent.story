mode all
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Sue connects
4. the backend restores the room with the reckless changes {"e28/Frame":{"_exists":true}}
5. Sue sets e28/Frame to {"position":[61,-7.625]}
6. a reckless script sends {"e28/Frame":{"position":{"__buf":1,"len":2,"runs":[[1,[5]]]}}} with the presence {}
7. every process is killed and started
8. Sue connects
