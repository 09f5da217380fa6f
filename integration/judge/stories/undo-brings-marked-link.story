mode roles
1. the backend creates the room from the template
2. Tess, Sam connect at the same time
3. Sam adds {"pin/Pin":{"to":"title","text":"t"}}
4. Tess deletes title
5. Sam deletes pin
6. Tess undoes
7. Sam undoes
