mode rules
1. the backend creates the room from the template
2. Bob connects
3. a reckless script sends {"e18/Frame":{"_exists":true}} with the presence {}
4. a reckless script sends {"e23/Frame":{"_exists":true}} with the presence {}
5. the backend restores the room with the reckless changes {"e23/Frame":{"parent":"e18"}}
6. the backend deletes the room and creates it as it was after line 4
7. Bob sets e23/Frame to {"position":[59,-7.375]}
8. a reckless script sends {"e18/Frame":{"_exists":true,"parent":"e23"}} with the presence {}
9. Bob connects
