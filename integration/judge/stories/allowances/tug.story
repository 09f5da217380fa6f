mode single
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. Ada sets title/Note to {"x":5}
4. 0 ms later, Ada sets title/Note to {"x":6}
5. 0 ms later, Bob sets title/Note to {"x":7}
