# The restart comes before the correction of Max's link. His next session does not know of the link, so he still resends it later.
mode roles
1. the backend creates the room from the template
2. Max connects
3. Max goes offline
4. Max adds {"arrow/Pin":{"to":"frame","text":"a"}}
5. Max gets a token as student
6. Max deletes frame
7. Max undoes
8. the room is exported
9. a script of Max sends {"frame/Box":{"_exists":false}} as teacher
10. Max connects
11. every node is restarted, and the pages reconnect by themselves
12. the store is lost, and the export is imported
13. Max connects
