mode roles
1. the backend creates the room from the template
2. Sue, Tess connect at the same time
3. the room is exported
4. Sue adds {"e109/Note":{"x":110,"y":111,"text":"t112"}}
5. Tess goes offline
6. the backend restores its copy of the room after line 2
7. Sam adds {"e160/Pin":{"to":null,"text":"t169"}}
8. the store is lost, and the export is imported
9. Sam, Sue connect at the same time
10. Sue goes offline
11. Tess reloads and connects at once
12. the store is lost, and the export is served as the data folder
13. Sue connects
14. Tess connects
