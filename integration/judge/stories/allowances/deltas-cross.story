mode single
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. Ada goes offline
4. Ada sets line/Stroke to {"points":[9,2,3,4,5,6,7,8]}
5. Bob sets line/Stroke to {"points":[1,2,3,4,5,6,7,9]}
6. Ada connects
