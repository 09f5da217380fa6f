mode roles
1. the backend creates the room from the template
2. the backend sends {"e19/Pin":{"_exists":true,"_version":null,"to":"frame","text":"t21"},"e19/Place":{"_exists":true,"_version":null,"to":null,"x":23}} as a JSON Patch
3. the room is exported
4. Sam adds {"e50/Place":{"to":null,"x":55}}
5. Max connects
6. Max sets e19/Place to {"x":119}
7. Max goes offline
8. Sam, Max connect at the same time
9. every process is killed and started
10. Max sets e19/Pin to {"to":"e50"}
11. the store is lost, and the export is served as the data folder
12. Sam, Max connect at the same time
