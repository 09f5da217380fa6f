mode single
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. every node is stopped and started
4. Ada sets title/Note to {"x":5}
5. Bob sets title/Note to {"x":6}
6. Ada, Bob connect at the same time
