mode all
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. Max gets a token as student
4. a script of Sam sends {"e88/Card":{"_exists":true,"_version":null,"html":"<p>89 <strong>is</strong> &lt; \"it's\" &amp; more</p>","link":"https://example.com/?a=90&b=javascript:","tags":[],"points":[92,92,92,92],"done":false}} as student
5. Max will reach node 0 in 0 ms, and get messages 17 ms apart
6. Sam, Max connect at the same time
7. Sam adds {"e88/Frame":{"parent":null,"position":[175,1e+300],"level":176,"shape":"oval","name":"n178"}}
8. Sam sets line/Stroke to {"points":[1,2,179,4,5,6,7,8]}
9. 0 ms later, Max sets e88/Card to {"html":"<a href=\"javascript:alert(1)\">kept</a>"}
10. 0 ms later, every process is killed and started
11. Max connects
