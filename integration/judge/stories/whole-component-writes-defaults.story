mode rules
1. the backend creates the room from the template
2. Ada will reach node 0 in 0 ms, and get messages 17 ms apart
3. Cleo will reach node 0 in 10 ms, and get messages 17 ms apart
4. Ada, Cleo connect at the same time
5. the room is exported
6. a reckless script sends {"e39/Card":{"_exists":true}} with the presence {}
7. every process is killed and started
8. Ada connects
9. Careless connects
10. Cleo deletes e39
11. Careless goes offline
12. Cleo undoes
13. the backend restores the room with the reckless changes {"e39/Card":{"done":true}}
14. the store is lost, and the export is imported
15. Ada, Cleo, Careless connect at the same time
