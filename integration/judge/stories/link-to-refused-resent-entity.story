mode roles
1. the backend creates the room from the template
2. Tess, Sam, Sue connect at the same time
3. the backend sends {"e103/Pin":{"_exists":true,"_version":null,"to":"e72","text":"t105"}} as a JSON Patch
4. Tess sets e103/Pin to {"to":null}
5. Sue gets a token as assistant
6. the room is exported
7. Sam adds {"e269/Note":{"x":272,"y":273,"text":"t274"}}
8. Sue sets e103/Pin to {"to":"e269"}
9. the store is lost, and the export is imported
10. Sue connects
11. Tess connects
