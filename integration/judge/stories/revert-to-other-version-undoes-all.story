mode mixed-all
1. the backend creates the room from the template
2. Tess connects
3. Max connects
4. Max deletes frame
5. Tess sets frame/Box to {"text":"t99"}
6. Max undoes
7. the backend undoes the work of all authors after line 3
8. the backend reverts Max after line 2 and up to line 7
