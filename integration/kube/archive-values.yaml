# What the test adds to switch the archive on.
replicaCount: 3 # as `kubectl scale` has left it
preStopSeconds: 1 # the clients have left
archive:
  url: file:///archive/rooms
extraVolumes:
  - name: archive
    persistentVolumeClaim: {claimName: archive}
extraVolumeMounts:
  - {name: archive, mountPath: /archive}
