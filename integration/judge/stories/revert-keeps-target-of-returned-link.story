mode all
1. the backend creates the room from the template
2. Sam connects
3. Sam adds {"e43/Place":{"to":null,"x":47}}
4. the backend patches {"e91/Pin":{"_exists":true,"_version":null,"to":"e43","text":"t93"}}
5. the backend restores the moment after line 3
6. Sam deletes e43
7. the backend undoes the work of all authors after line 4
8. the backend reverts server after line 4 and up to line 7
