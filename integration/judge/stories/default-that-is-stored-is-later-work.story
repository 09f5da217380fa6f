mode all
1. the backend creates the room from the template
2. Max connects
3. a reckless script sends {"e17/Frame":{"_exists":true}} with the presence {}
4. Max sets e17/Frame to {"position":[81,1e+300]}
5. the backend restores the moment after line 3
6. Max sets e17/Frame to {"parent":"line"}
7. the backend restores the moment after line 5
8. the backend reverts server after line 4 and up to line 7
