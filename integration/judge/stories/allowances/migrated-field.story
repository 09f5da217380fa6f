mode single
1. the backend creates the room from the template
2. Ada connects
3. Ada sets frame/Box to {"width":40}
