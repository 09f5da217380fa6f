mode roles
1. the backend creates the room from the template
2. Tess, Max connect at the same time
3. Tess adds {"e32/Note":{"x":211,"y":212,"text":"t213"}}
4. the room is exported
5. Max gets a token as member
6. Max adds {"e32/Place":{"to":null,"x":36}}
7. the store is lost, and the export is imported
8. Max deletes e32 and unbinds its arrows
9. Max, Tess connect at the same time
