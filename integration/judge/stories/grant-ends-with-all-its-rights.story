mode roles
1. the backend creates the room from the template
2. the backend grants Sam the role teacher
3. a script of Sam claims to be 1 changes ahead as student
4. the backend lifts the grant of Sam
5. a script of Sam claims to be 1 changes ahead, and answers the resync with {"title/Note":{"text":"forged"}} as student
