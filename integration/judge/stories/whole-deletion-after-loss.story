mode roles
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. a script of Max sends {"e32/Place":{"_exists":true,"_version":null,"to":null,"x":36}} as student
4. the room is exported
5. Max gets a token as commenter
6. Max adds {"e32/Note":{"x":211,"y":212,"text":"t213"}}
7. the store is lost, and the export is imported
8. Max deletes e32 and unbinds its arrows
9. Max, Tess connect at the same time
