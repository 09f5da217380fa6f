mode all
1. the backend creates the room from the template
2. Sam, Max connect at the same time
3. Sam adds {"e11/Place":{"to":null,"x":16}}
4. the backend patches {"e137/Pin":{"_exists":true,"_version":null,"to":"e11","text":"t139"},"e137/Place":{"_exists":true,"_version":null,"to":null,"x":141}}
5. the backend sends {"e137/Place":{"x":164,"to":null}} as a JSON Patch
6. Max sets e137/Place to {"x":217}
7. the backend reverts server after line 3 and up to line 6
