mode single
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Ada connects
4. Ada sets SINGLETON/Board to {"text":"a"}
5. every node is stopped and started
6. Ada, Bob connect at the same time
7. Ada sets SINGLETON/Board to {"x":1}
8. every process is killed and started
9. Ada sets SINGLETON/Board to {"x":2}
10. Ada connects
11. 0 ms later, Ada hides the tab
12. 3000 ms pass
13. Ada shows the tab
14. 5000 ms pass
15. Ada reloads
