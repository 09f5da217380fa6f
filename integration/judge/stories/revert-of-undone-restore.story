mode single-archive
1. the backend creates the room from the template
2. Ada connects
3. Cleo connects
4. Cleo sets frame/Box to {"text":"t34"}
5. Cleo hides the tab
6. Cleo sets frame/Box to {"text":"t35"}
7. Ada sets frame/Box to {"text":"t36"}
8. Cleo shows the tab
9. the backend restores frame/Box as after line 1
10. Ada undoes
11. the backend undoes the work of all authors after line 3
12. the backend reverts server after line 3 and up to line 9
13. the backend reverts Cleo after line 3 and up to line 12
