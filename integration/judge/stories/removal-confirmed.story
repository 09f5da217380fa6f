mode rules
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. a reckless script sends {"e52/Card":{"_exists":true}} with the presence {}
4. Cleo connects
5. the room is exported
6. Cleo sets e52/Card to {"html":"<p><a href=\"https://example.com/88\">a</a></p>"}
7. Bob goes offline
8. the backend restores its copy of the room after line 4
9. the store is lost, and the export is imported
10. Ada connects
11. Bob connects
