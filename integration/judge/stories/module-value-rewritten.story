# A restore gives a field its old value again. The page must resend that value after the next loss.
mode module
1. the backend creates the room from the template
2. Ada connects
3. the room is exported
4. the backend sends {"e57/Box":{"_exists":true,"_version":"mm","width":58,"text":"t59"}} as a JSON Patch
5. the store is lost, and the export is imported
6. Cleo connects
7. Cleo sets frame/Box to {"text":"t63"}
8. the room is exported
9. the backend restores its copy of the room after line 1
10. Ada connects
11. the store is lost, and the export is served as the data folder
12. Ada connects
