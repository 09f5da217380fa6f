mode rules
1. the backend creates the room from the template
2. a reckless script sends {"card/Card":{"_exists":true}} with the presence {}
3. Careless connects
4. Careless goes offline
5. Careless sets card/Card to {"link":"javascript:alert(1)"}
6. Careless connects
