mode mixed-all
1. the backend creates the room from the template
2. Tess connects
3. a reckless script sends {"e77/Frame":{"_exists":true}} with the presence {}
4. the backend restores its copy of the room after line 2, and takes that back
5. Tess sets e77/Frame to {"position":[117,-14.625]}
6. the backend restores its copy of the room after line 1
7. the backend restores its copy of the room after line 4
8. the backend reverts server after line 3 and up to line 6
