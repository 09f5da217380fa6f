mode rules
1. the backend creates the room from the template
2. Ada connects
3. a reckless script sends {"card/Card":{"_exists":true,"points":{"__buf":1,"len":2,"runs":[[1,[5]]]}}} with the presence {}
