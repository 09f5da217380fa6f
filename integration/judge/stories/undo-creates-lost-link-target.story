mode roles
1. the backend creates the room from the template
2. the room is exported
3. Sam connects
4. the backend sends {"e57/Layer":{"_exists":true,"_version":null,"locked":false,"text":"t59"}} as a JSON Patch
5. the backend patches {"e69/Place":{"_exists":true,"_version":null,"to":"e57","x":73}}
6. Sam goes offline
7. Sam deletes e57
8. the store is lost, and the export is imported
9. Sam connects
10. Sam undoes
