mode roles
1. the backend creates the room from the template
2. Tess connects
3. the room is exported
4. the backend sends {"frame/Box":{"_exists":true,"_version":"mm","width":115,"text":"t116"}} as a JSON Patch
5. the store is lost, and the export is imported
6. the backend restores its copy of the room after line 1
7. Tess sets frame/Box to {"text":"t257"}
8. Tess connects
