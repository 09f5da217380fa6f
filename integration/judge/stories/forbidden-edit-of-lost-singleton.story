mode roles
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Tess, Max connect at the same time
4. Sam connects
5. Max sets SINGLETON/Board to {"text":"t62"}
6. Tess sets SINGLETON/Board to {"x":78}
7. 0 ms later, Sam sets SINGLETON/Board to {"text":"t79"}
8. 0 ms later, every process is killed and started
9. Sam, Tess connect at the same time
