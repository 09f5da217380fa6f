mode single-archive
1. the backend creates the room from the template
2. Cleo, Ada connect at the same time
3. Cleo adds {"e27/Stroke":{"points":[28,28,28,28,28,28,28,28],"x":29}}
4. Cleo sets e27/Stroke to {"x":45}
5. Ada sets e27/Stroke to {"x":47}
6. Ada sets e27/Stroke to {"x":48}
7. the backend undoes the work of all authors after line 3
8. the backend reverts Ada after line 3 and up to line 7
