mode rules
1. the backend creates the room from the template
2. the backend patches {"a/Note":{"_exists":true},"b/Note":{"_exists":true},"c/Note":{"_exists":true},"d/Note":{"_exists":true},"e/Note":{"_exists":true},"f/Note":{"_exists":true},"g/Note":{"_exists":true},"h/Note":{"_exists":true}}
3. Ada connects
4. Ada adds {"more/Note":{"x":1}}
