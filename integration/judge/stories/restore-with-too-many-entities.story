mode all
1. the backend creates the room from the template
2. Sam, Sue connect at the same time
3. a reckless script sends {"e13/Card":{"_exists":true}} with the presence {}
4. Sue adds {"e17/Place":{"to":null,"x":21}}
5. a reckless script sends {"e25/Badge":{"_exists":true}} with the presence {}
6. a reckless script sends {"odd/constructor":{"_exists":true}} with the presence {}
7. the backend restores its copy of the room after line 5
8. the backend sends {"e56/Place":{"_exists":true,"_version":null,"to":null,"x":60}} as a JSON Patch
9. Sam adds {"e68/Frame":{"parent":null,"position":[70,-8.75],"level":255,"shape":"oval","name":"éééééééé"}}
10. Sam adds {"e74/Frame":{"parent":null,"position":[76,-9.5],"level":77,"shape":"square","name":"n79"}}
11. the backend restores the room with the reckless changes {"e103/Badge":{"_exists":true},"e23/Card":{"done":true}}
12. the backend restores the room with the reckless changes {"odd/constructor":{"_exists":true}}
