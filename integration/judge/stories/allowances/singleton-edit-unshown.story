mode all
1. the backend creates the room from the template
2. Tess connects
3. a reckless script sends {"SINGLETON/Board":{"_exists":true}} with the presence {}
4. the backend deletes the room and creates it empty
5. Tess connects
6. every process is killed and started
7. Tess sets SINGLETON/Board to {"x":65}
8. the backend restores its copy of the room after line 3
9. Tess reloads
10. Tess connects
