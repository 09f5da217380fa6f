mode single-archive
1. the backend creates the room from the template
2. Ada, Bob, Cleo connect at the same time
3. Bob adds {"e19/Pin":{"to":"title","text":"t21"}}
4. Cleo adds {"e44/Stroke":{"points":[45,45,45,45,45,45,45,45],"x":46}}
5. Ada sets e19/Pin to {"to":"e44"}
6. the backend sends {"e19/Pin":{"_exists":false}} as a JSON Patch
7. Ada deletes e44
8. the backend restores its copy of the room after line 3
9. the backend reverts server after line 2 and up to line 8
