mode rules
1. the backend creates the room from the template
2. Bob connects
3. the backend restores the room with the reckless changes {"e41/Badge":{"level":-1}}
