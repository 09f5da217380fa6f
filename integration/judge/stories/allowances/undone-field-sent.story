mode mixed-all
1. the backend creates the room from the template
2. Tess connects
3. a reckless script sends {"e33/Badge":{"_exists":true}} with the presence {}
4. Tess deletes e33
5. the backend reverts Tess after line 2 and up to line 4
6. Tess sets e33/Badge to {"level":255}
7. 0 ms later, Tess goes offline
8. Tess undoes
9. Tess undoes
10. Tess connects
