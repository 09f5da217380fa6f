mode all
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. the backend restores the room with the reckless changes {"e13/Card":{"_exists":true,"points":[[1],[2]]}}
4. Tess sets e13/Card to {"points":[40,0,0,0]}
5. Tess undoes
6. Max sets e13/Card to {"tags":[]}
7. the backend reverts Tess after line 3 and up to line 6
