# A restore gives a field its old value again. The page must resend that value after the next loss.
mode module
the backend creates the room from the template
Ada connects
the room is exported
the backend sends {"e57/Box":{"_exists":true,"_version":"mm","width":58,"text":"t59"}} as a JSON Patch
the store is lost, and the export is imported
Cleo connects
Cleo sets frame/Box to {"text":"t63"}
the room is exported
the backend restores its copy of the room after line 1
Ada connects
the store is lost, and the export is served as the data folder
Ada connects
