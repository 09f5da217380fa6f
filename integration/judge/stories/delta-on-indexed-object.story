mode rules
1. the backend creates the room from the template
2. Ada connects
3. a reckless script sends {"a/Frame":{"_exists":true,"position":{"0":1,"1":2}}} with the presence {}
4. a reckless script sends {"a/Frame":{"position":{"__buf":1,"len":2,"runs":[[1,[5]]]}}} with the presence {}
