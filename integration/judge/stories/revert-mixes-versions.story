mode single-archive
1. the backend creates the room from the template
2. the backend sends {"frame/Box":{"_exists":true,"_version":"mm","width":12,"text":"t13"}} as a JSON Patch
3. Cleo connects
4. Cleo sets frame/Box to {"text":"t60"}
5. the backend restores the moment after line 1
6. Cleo deletes frame
7. Cleo undoes
8. the backend restores frame/Box as after line 3
9. the backend undoes the work of all authors after line 3
