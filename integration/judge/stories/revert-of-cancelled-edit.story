# The first revert removes `_version: null`, which is no migration. So it leaves no trace in the parent, whose two edits have cancelled each other.
mode all
1. the backend creates the room from the template
2. Max connects
3. a reckless script sends {"e80/Frame":{"_exists":true}} with the presence {}
4. the backend restores the room with the reckless changes {"e83/Frame":{"parent":"e83"}}
5. Max sets e83/Frame to {"parent":"e80"}
6. Max sets e83/Frame to {"parent":null}
7. the backend reverts Max after line 3 and up to line 6
8. the backend reverts Max after line 5 and up to line 7
