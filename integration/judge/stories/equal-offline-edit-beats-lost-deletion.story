mode roles
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. the room is exported
4. Tess adds {"e85/Place":{"to":null,"x":89}}
5. Max sets e85/Place to {"x":146}
6. 0 ms later, every process is killed and started
7. Sue connects
8. Max undoes
9. the backend restores its copy of the room after line 2
10. the store is lost, and the export is served as the data folder
11. Tess, Max, Sue connect at the same time
