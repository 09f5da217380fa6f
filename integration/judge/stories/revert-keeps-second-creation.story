mode all
1. the backend creates the room from the template
2. Tess connects
3. a reckless script sends {"e35/Frame":{"_exists":true}} with the presence {}
4. a reckless script sends {"e60/Frame":{"_exists":true}} with the presence {}
5. Tess adds {"e66/Frame":{"parent":"e35","position":[68,1e+300],"level":255,"shape":"square","name":"éééééééé"}}
6. Tess sets e66/Frame to {"parent":"e60"}
7. the backend sends {"e66/Frame":{"_exists":false}} as a JSON Patch
8. the backend restores the moment after line 5
9. a reckless script sends {"e60/Frame":{"_exists":false}} with the presence {}
10. a reckless script sends {"e160/Frame":{"_exists":true,"parent":"e66"}} with the presence {}
11. the backend reverts server after line 2 and up to line 8
