mode rules
1. the backend creates the room from the template
2. the room is exported
3. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
4. Careless connects
5. the backend deletes the room and creates it empty
6. Careless connects
7. the store is lost, and the export is imported
8. Careless connects
9. a follower opens the change stream
10. Careless sets SINGLETON/Board to {"text":"t86"}
