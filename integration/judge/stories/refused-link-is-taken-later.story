mode all
1. the backend creates the room from the template
2. Tess, Sue, Max connect at the same time
3. a script of Sue sends {"e13/Frame":{"_exists":true,"_version":null,"parent":null,"position":[22,-2.75],"level":0,"shape":"oval","name":"éééééééé"}} as student
4. Tess adds {"frame/Frame":{"parent":null,"position":[42,1e+300],"level":255,"shape":"oval","name":"<b onclick=\"\">"}}
5. Tess goes offline
6. Sue goes offline
7. Sue sets e13/Frame to {"parent":"frame"}
8. Max sets frame/Frame to {"parent":"e13"}
9. Tess deletes frame
10. Sue will reach node 0 in 0 ms, and get messages 17 ms apart
11. Sue, Tess connect at the same time
