mode all
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. a reckless script sends {"card/Card":{"_exists":true,"done":true}} with the presence {}
4. Max sets card/Card to {"done":false}
5. Tess sets card/Card to {"done":true}
6. the backend restores the moment after line 3
7. the backend undoes the work of all authors after line 4
