# Max's page writes the empty list as four zeros. No page shows a difference, but the stored value is now his.
mode all
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. the backend restores the room with the reckless changes {"card/Card":{"_exists":true,"points":[[1],[2]]}}
4. Tess sets card/Card to {"points":[40,0,0,0]}
5. Tess undoes
6. Max sets card/Card to {"tags":[]}
7. the backend reverts Tess after line 4 and up to line 6
