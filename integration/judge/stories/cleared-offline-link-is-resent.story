mode rules
1. the backend creates the room from the template
2. Cleo connects
3. a reckless script sends {"e24/Frame":{"_exists":true}} with the presence {}
4. the room is exported
5. the backend restores the room with the reckless changes {"e33/Frame":{"_exists":true,"parent":"e24"}}
6. a reckless script sends {"e24/Frame":{"_exists":true,"parent":"e24"}} with the presence {}
7. every process is killed and started
8. Ada connects
9. Ada sets e33/Frame to {"parent":null}
10. every process is killed, and finds its files dated in the future
11. Ada sets e24/Frame to {"parent":"e33"}
12. the store is lost, and the export is imported
13. Cleo, Ada connect at the same time
