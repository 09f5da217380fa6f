mode single-archive
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Bob, Cleo connect at the same time
4. Cleo sets line/Stroke to {"points":[31,2,110,4,5,6,91,8]}
5. every process is killed and started
6. Ada connects
7. Ada sets line/Stroke to {"x":120}
8. the backend reverts Ada after line 6 and up to line 7
9. Bob connects
