mode single
1. the backend creates the room from the template
2. the room is exported
3. Ada, Bob connect at the same time
4. Ada adds {"e1/Note":{"x":1,"y":1,"text":"a"}}
5. the store is lost, and the export is imported
6. the backend patches {"title/Note":{"x":9}}
7. the backend restores its copy of the room after line 2
8. Bob sets e1/Note to {"x":2}
9. Ada connects
10. 0 ms later, Ada hides the tab
11. Bob connects
12. Ada shows the tab
