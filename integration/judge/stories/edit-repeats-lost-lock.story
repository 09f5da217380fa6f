mode roles
1. the backend creates the room from the template
2. Sam connects
3. the room is exported
4. Sam adds {"e15/Layer":{"locked":true,"text":"t17"}}
5. every process is killed and started
6. Sam sets e15/Layer to {"locked":false}
7. Tess connects
8. Tess sets e15/Layer to {"locked":false}
9. Sam sets e15/Layer to {"locked":true}
10. the store is lost, and the export is served as the data folder
11. Sam reloads and connects at once
12. Tess connects
