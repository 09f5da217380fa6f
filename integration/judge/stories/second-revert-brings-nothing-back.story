mode all
1. the backend creates the room from the template
2. Sam connects
3. Sam gets a token as teacher
4. Sam sets SINGLETON/Board to {"text":"t23"}
5. Sam sets SINGLETON/Board to {"x":199}
6. Sam sets SINGLETON/Board to {"x":204}
7. Sam sets SINGLETON/Board to {"x":205}
8. the backend reverts Sam after line 4 and up to line 7
9. the backend reverts Sam after line 5 and up to line 8
