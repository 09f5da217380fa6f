# The module and the published client both supply a component of an older version.
mode mixed
the backend creates the room from the template
Cleo, Careless connect at the same time
the backend sends {"frame/Box":{"_exists":true,"_version":"mm","width":11,"text":"t12"}} as a JSON Patch
the room is exported
the backend restores its copy of the room after line 1
the store is lost, and the export is imported
Cleo, Careless connect at the same time
