mode rules
1. the backend creates the room from the template
2. a reckless script sends {"a/Frame":{"_exists":true,"level":256}} with the presence {}
