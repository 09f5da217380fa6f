mode single-archive
1. the backend creates the room from the template
2. Cleo connects
3. Cleo sets line/Stroke to {"points":[1,2,3,4,40,6,7,8]}
4. the backend restores the moment after line 2
5. the backend undoes the work of all authors after line 3
6. the backend reverts Cleo after line 2 and up to line 5
7. the backend reverts server after line 3 and up to line 5
