mode single-archive
1. the backend creates the room from the template
2. Ada, Bob connect at the same time
3. Bob adds {"note/Note":{"x":1,"y":2,"text":"new"}}
4. Bob adds {"arrow/Pin":{"to":"note","text":"arrow"}}
5. Ada sets arrow/Pin to {"to":null}
6. the backend undoes the work of all authors after line 2
