mode roles
1. the backend creates the room from the template
2. Tess, Sam connect at the same time
3. the room is exported
4. Tess sets frame/Box to {"text":"t46"}
5. Sam sets frame/Box to {"text":"t49"}
6. the store is lost, and the export is imported
7. Tess, Sam connect at the same time
8. the store is lost, and the export is served as the data folder
9. Sue reloads and connects at once
10. Tess adds {"frame/Note":{"x":104,"y":105,"text":"t106"}}
11. Tess will reach node 0 in 10 ms, and get messages 0 ms apart
12. Tess connects
