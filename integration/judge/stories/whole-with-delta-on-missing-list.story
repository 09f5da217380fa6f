mode all
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. a reckless script sends {"e38/Card":{"_exists":true}} with the presence {}
4. Sue connects
5. Sue sets e38/Card to {"points":[75,0,0,0]}
6. a reckless script sends {"e38/Card":{"_exists":true,"points":{"__buf":1,"len":4,"runs":[[1,[5]]]}}} with the presence {}
7. every process is killed and started
8. Sue connects
