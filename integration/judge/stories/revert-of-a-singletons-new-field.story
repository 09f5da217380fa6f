mode all
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
4. Tess sets SINGLETON/Board to {"x":101}
5. Tess sets SINGLETON/Board to {"x":102}
6. Max sets SINGLETON/Board to {"x":105}
7. the backend reverts Tess after line 3 and up to line 6
