mode: file
auth:
  existingSecret: weft-auth
archive:
  existingSecret: weft-archive
  credentialsSecret: weft-archive-credentials
  historyRetention: 0
  coldAfter: 1h # no effect with one node
persistence:
  enabled: false
settings:
  start-timeout: 2m
