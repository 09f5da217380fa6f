# The edit wins in the room, so the server must send it back to the tab.
mode single
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. Ada hides the tab
4. Ada sets title/Note to {"x":5}
5. Bob sets title/Note to {"x":6}
6. 300 ms pass
7. Ada shows the tab
8. the room must have {"title/Note":{"x":5}}
