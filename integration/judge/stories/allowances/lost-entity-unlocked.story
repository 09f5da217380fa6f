mode roles
1. the backend creates the room from the template
2. Tess connects
3. a script of Tess sends {"frame/Layer":{"_exists":true,"_version":null,"locked":true,"text":"t61"}} as teacher
4. the room is exported
5. the backend patches {"e66/Note":{"_exists":true,"_version":null,"x":1,"y":2,"text":"t67"},"e66/Place":{"_exists":true,"_version":null,"to":"frame","x":71}}
6. Tess gets a token as student
7. the store is lost, and the export is imported
8. Tess sets e66/Place to {"to":null}
9. Tess connects
