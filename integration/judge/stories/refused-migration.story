# After an import, a student's answer is refused. It must not keep out the teacher's older width.
mode roles
1. the backend creates the room from the template
2. Tess connects
3. the room is exported
4. the backend sends {"frame/Box":{"_exists":true,"_version":null,"width":81,"text":"t82"}} as a JSON Patch
5. the backend copies the room, deletes it and copies it back
6. Sue connects
7. the backend restores its copy of the room after line 2
8. the store is lost, and the export is imported
9. Sue connects
10. Tess connects
