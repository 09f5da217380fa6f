mode roles
1. the node runs without a write-ahead log
2. somebody looks into the room and a follower opens its change stream, before the backend creates it from the template
3. Sam gets a token as assistant
4. every process is killed, and finds its files dated in the future
5. Sue adds {"e212/Layer":{"locked":true,"text":"t214"}}
6. Tess, Sam, Sue, Max connect at the same time
7. Tess sets e212/Layer to {"locked":false}
8. Sam sets e212/Layer to {"locked":true}
9. 0 ms later, every process is killed and started
10. Sam, Max connect at the same time
