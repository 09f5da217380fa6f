mode roles
1. the backend creates the room from the template
2. Sam, Max connect at the same time
3. Sam sets line/Stroke to {"x":97}
4. every process is killed and started
5. Sam undoes
6. Max deletes line
7. Max undoes
8. Sam will reach node 0 in 0 ms, and get messages 17 ms apart
9. Sam, Max connect at the same time
