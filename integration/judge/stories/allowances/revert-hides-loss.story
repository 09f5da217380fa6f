mode single-archive
1. the backend creates the room from the template
2. Bob, Cleo connect at the same time
3. Cleo sets line/Stroke to {"points":[31,2,110,4,5,6,91,8]}
4. every process is killed and started
5. Ada connects
6. Ada sets line/Stroke to {"x":120}
7. the backend reverts Ada after line 5 and up to line 6
8. Bob connects
