mode single-archive
1. the backend creates the room from the template
2. Ada, Bob, Cleo connect at the same time
3. Ada adds {"e19/Pin":{"to":null,"text":"t21"}}
4. Ada adds {"e46/Stroke":{"points":[47,47,47,47,47,47,47,47],"x":48}}
5. Cleo adds {"e52/Box":{"width":53,"text":"t54"}}
6. every node is stopped and started
7. Ada adds {"e72/Pin":{"to":"e52","text":"t74"}}
8. Bob sets e19/Pin to {"to":"e46"}
9. Ada, Bob connect at the same time
10. Ada sets e19/Pin to {"to":"e72"}
11. the backend reverts Ada, Bob after line 8 and up to line 10
12. the backend reverts Ada after line 9 and up to line 11
