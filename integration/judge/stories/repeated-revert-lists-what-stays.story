mode single-archive
1. the backend creates the room from the template
2. Ada, Cleo connect at the same time
3. Ada adds {"e13/Pin":{"to":null,"text":"t15"}}
4. the backend patches {"e13/Pin":{"_exists":false}}
5. the backend undeletes e13/Pin as after line 3
6. Cleo adds {"e45/Pin":{"to":"e13","text":"t47"}}
7. the backend undoes the work of all authors after line 4
8. the backend reverts server after line 4 and up to line 7
9. the backend reverts server after line 4 and up to line 7
