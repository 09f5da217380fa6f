# Two pages create one id. The module's entity stays out of the room.
mode mixed-all
1. the backend creates the room from the template
2. Sam adds {"e24/Note":{"x":25,"y":26,"text":"t27"}}
3. Tess adds {"e24/Note":{"x":83,"y":84,"text":"t85"}}
4. Sam, Tess connect at the same time
