mode roles
1. the backend creates the room from the template
2. the backend sends {"e15/Layer":{"_exists":true,"_version":null,"locked":true,"text":"t17"}} as a JSON Patch
3. the room is exported
4. Sam reloads and connects at once
5. the backend patches {"e144/Place":{"_exists":true,"_version":null,"to":"e100","x":148}}
6. the backend deletes the room and creates it as it was after line 2
7. Sam sets e144/Place to {"to":"e15"}
8. the store is lost, and the export is imported
9. Sam connects
