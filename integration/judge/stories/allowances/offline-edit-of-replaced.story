mode rules
1. the backend creates the room from the template
2. Bob, Cleo, Careless connect at the same time
3. Careless adds {"e11/Frame":{"parent":null,"position":[12,-1.5],"level":255,"shape":"star","name":"n14"}}
4. Bob sets e11/Frame to {"shape":"square"}
5. Cleo sets e11/Frame to {"position":[118,-14.75]}
6. Cleo goes offline
7. the backend restores its copy of the room after line 3
8. Cleo undoes
9. Cleo connects
