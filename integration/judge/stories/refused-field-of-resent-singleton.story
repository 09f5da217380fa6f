mode rules-cluster
1. the backend creates the room from the template
2. Ada connects
3. Ada sets SINGLETON/Board to {"text":"a"}
4. the room is exported
5. nothing happens
6. a reckless script sends {"SINGLETON/Board":{"x":1,"extra":false}} with the presence {}
7. the store is lost, and the export is imported
8. Ada sets SINGLETON/Board to {"text":"b"}
9. Ada will reach node 1 in 0 ms, and get messages 0 ms apart
10. Ada connects
11. Ada reloads
