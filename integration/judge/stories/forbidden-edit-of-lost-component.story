mode roles
1. the backend creates the room from the template
2. the room is exported
3. Max adds {"line/Layer":{"locked":true,"text":"t67"}}
4. Max connects
5. Max starts afresh with persistence
6. Max goes offline
7. Max sets line/Layer to {"text":"t100"}
8. the store is lost, and the export is served as the data folder
9. Max reloads and connects at once
