mode module-all
1. the backend creates the room from the template
2. Max connects
3. Sue adds {"e16/Place":{"to":null,"x":21}}
4. Sam adds {"e22/Note":{"x":25,"y":26,"text":"t27"}}
5. the backend makes the session of Max a student
6. Max adds {"e47/Frame":{"parent":null,"position":[49,-6.125],"level":255,"shape":"square","name":"<b onclick=\"\">"}}
7. Tess adds {"e53/Card":{"html":"<p style=\"text-align: center;\"><em>54</em><br></p>","link":"https://example.com/?a=55&b=javascript:","tags":["12345678","","ü"],"points":[57,57,57,57],"done":true}}
8. every node is stopped and started
9. Max connects
10. Tess connects
11. a reckless script sends {"e66/Card":{"_exists":true}} with the presence {}
12. Sue connects
13. the backend sends {"e94/Pin":{"_exists":true,"_version":null,"to":"e47","text":"t96"}} as a JSON Patch
14. Sam connects
15. Sam adds {"e100/Place":{"to":null,"x":105}}
16. Sue adds {"e106/Note":{"x":107,"y":108,"text":"t109"}}
17. Tess deletes e16 and unbinds its arrows
18. Max sets e94/Pin to {"to":"line"}
19. Sue adds {"e112/Place":{"to":null,"x":116}}
20. Max deletes e47 and unbinds its arrows
21. the backend reverts Max, Tess after line 10 and up to line 20
