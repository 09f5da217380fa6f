mode rules
1. the backend creates the room from the template
2. Ada, Cleo connect at the same time
3. a reckless script sends {"e14/Card":{"_exists":true},"odd/Unknown":{"_exists":true}} with the presence {}
4. the backend restores the room with the reckless changes {"e33/Frame":{"_exists":true}}
5. Ada adds {"e37/Frame":{"parent":null,"position":[39,1e+300],"level":255,"shape":"oval","name":"<b onclick=\"\">"}}
6. Ada adds {"e43/Frame":{"parent":"e37","position":[45,1e+300],"level":46,"shape":"oval","name":"éééééééé"}}
7. a reckless script sends {"e51/Frame":{"_exists":true}} with the presence {}
8. a reckless script sends {"e61/Card":{"_exists":true}} with the presence {}
9. Ada adds {"e69/Card":{"html":"<p><a href=\"https://example.com/70\">a</a></p>","link":"/boards/71","tags":["t72"],"points":[73,73,73,73],"done":true}}
10. the room is exported
11. Cleo deletes e69
12. the store is lost, and the export is imported
13. Ada adds {"e136/Card":{"html":"<p><a href=\"https://example.com/137\">a</a></p>","link":"/boards/138","tags":["12345678","","ü"],"points":[140,140,140,140],"done":false}}
14. Ada will reach node 0 in 0 ms, and get messages 17 ms apart
15. Ada connects
