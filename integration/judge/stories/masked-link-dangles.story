# Bob's offline edit masks Ada's link, whose target is gone. His copy is wrong, although his screen looks like any other.
mode rules
1. the backend creates the room from the template
2. Bob connects
3. the backend patches {"e73/Frame":{"_exists":true,"_version":null,"parent":null,"position":[75,-9.375],"level":76,"shape":"oval","name":"éééééééé"}}
4. the room is exported
5. a reckless script sends {"e90/Frame":{"_exists":true}} with the presence {}
6. every process is killed and started
7. Ada, Cleo connect at the same time
8. Ada goes offline
9. Bob deletes e73
10. Bob undoes
11. the backend restores its copy of the room after line 3
12. the store is lost, and the export is imported
13. Ada sets e73/Frame to {"parent":"e90"}
14. Cleo, Bob, Ada connect at the same time
15. the store is lost, and the export is served as the data folder
16. Bob connects
