# Sue's answer agrees with the room in more than 128 fields, and her role keeps out its x. Tess must still be able to supply that x.
mode roles
1. the backend creates the room from the template
2. Tess, Sam, Sue, Max connect at the same time
3. Tess adds {"e11/Note":{"x":12,"y":13,"text":"t14"},"e11/Place":{"to":null,"x":16}}
4. Sam adds {"e22/Pin":{"to":"line","text":"t24"},"e22/Place":{"to":null,"x":26}}
5. Max gets a token as cleaner
6. Max adds {"e29/Note":{"x":30,"y":31,"text":"t32"},"e29/Place":{"to":null,"x":34}}
7. Sue adds {"e43/Pin":{"to":"line","text":"t45"},"e43/Note":{"x":46,"y":47,"text":"t48"}}
8. Tess adds {"e59/Pin":{"to":"e29","text":"t61"},"e59/Note":{"x":62,"y":63,"text":"t64"}}
9. the room is exported
10. Sam adds {"e76/Note":{"x":77,"y":78,"text":"t79"},"e76/Place":{"to":null,"x":81}}
11. a script of Max sends {"e84/Stroke":{"_exists":true,"_version":null,"points":[118,118,118,118,118,118,118,118],"x":119},"e84/Place":{"_exists":true,"_version":null,"to":null,"x":121},"e29/Note":{"x":124}} as teacher
12. Sue adds {"e125/Pin":{"to":"e76","text":"t127"},"e125/Place":{"to":null,"x":129}}
13. Sam adds {"e157/Note":{"x":158,"y":159,"text":"t160"},"e157/Place":{"to":null,"x":162}}
14. Max adds {"e163/Pin":{"to":"e76","text":"t165"},"e163/Place":{"to":null,"x":167}}
15. Max adds {"e190/Pin":{"to":"e11","text":"t192"},"e190/Place":{"to":null,"x":194}}
16. Max adds {"e294/Note":{"x":295,"y":296,"text":"t297"},"e294/Place":{"to":null,"x":299}}
17. Max adds {"e300/Pin":{"to":"line","text":"t302"},"e300/Note":{"x":303,"y":304,"text":"t305"}}
18. Tess adds {"e306/Note":{"x":307,"y":308,"text":"t309"},"e306/Place":{"to":null,"x":311}}
19. Sue reloads
20. every process is killed and started
21. Sue connects
22. Sue sets e125/Pin to {"to":"e157"}
23. the store is lost, and the export is imported
24. Sam, Sue connect at the same time
25. Tess connects
