mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Frame":{"_exists":true,"parent":"b"},"b/Frame":{"_exists":true,"parent":null}}
3. a reckless script sends {"b/Frame":{"parent":"a"}} with the presence {}
