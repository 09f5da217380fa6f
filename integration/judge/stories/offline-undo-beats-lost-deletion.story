mode roles
1. the backend creates the room from the template
2. Tess, Sam connect at the same time
3. the room is exported
4. Sam adds {"e94/Note":{"x":95,"y":96,"text":"t97"}}
5. every process is killed and started
6. the backend restores its copy of the room after line 2
7. Max connects
8. Sam deletes e94 and unbinds its arrows
9. Sam undoes
10. the store is lost, and the export is served as the data folder
11. Tess connects
12. Sam, Max connect at the same time
