mode mixed-all
1. the node runs without a write-ahead log
2. the backend creates the room from the template
3. Sam, Sue connect at the same time
4. the backend bans Sam
5. the backend bans Sue
6. every process is killed and started
7. the backend lifts the ban of Sam
8. the backend lifts the ban of Sue
9. Sam, Sue connect at the same time
