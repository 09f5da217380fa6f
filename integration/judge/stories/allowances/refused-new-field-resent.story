mode all
1. the backend creates the room from the template
2. Sue connects
3. the backend restores the room with the reckless changes {"e28/Frame":{"_exists":true}}
4. Sue sets e28/Frame to {"position":[61,-7.625]}
5. a reckless script sends {"e28/Frame":{"position":{"__buf":1,"len":2,"runs":[[1,[5]]]}}} with the presence {}
6. every process is killed and started
7. Sue connects
