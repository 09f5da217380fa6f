mode single-archive
1. the backend creates the room from the template
2. Ada connects
3. Ada sets line/Stroke to {"points":[1,2,3,4,5,18,7,8]}
4. Ada deletes line
5. the backend restores the moment after line 1
6. the backend patches {"line/Stroke":{"_exists":false}}
7. Ada undoes
8. the backend undoes the work of all authors after line 5
9. the backend reverts server after line 3 and up to line 5
