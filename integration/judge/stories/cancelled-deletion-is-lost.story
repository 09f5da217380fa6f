mode roles
1. the backend creates the room from the template
2. Tess connects
3. a script of Tess sends {"e59/Pin":{"_exists":true,"_version":null,"to":null,"text":"t62"}} as cleaner
4. the room is exported
5. the backend patches {"e59/Pin":{"_exists":false}}
6. the store is lost, and the export is served as the data folder
7. Max, Tess connect at the same time
8. the store is lost, and the export is imported
9. Max connects
