mode roles
1. the backend creates the room from the template
2. Sue connects
3. Sue adds {"e35/Layer":{"locked":true,"text":"t37"}}
4. the room is exported
5. Tess connects
6. Tess adds {"e140/Place":{"to":"e35","x":144}}
7. the store is lost, and the export is served as the data folder
8. Tess will reach node 0 in 10 ms, and get messages 17 ms apart
9. Tess, Sam connect at the same time
10. the backend patches {"e160/Pin":{"_exists":true,"_version":null,"to":"e140","text":"t162"}}
11. the store is lost, and the export is imported
12. Sam sets e160/Pin to {"to":null}
13. Sam gets a token as cleaner
14. Tess, Sam connect at the same time
