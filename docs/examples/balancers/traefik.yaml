# Traefik 3.7 or later in front of three Weft nodes: traefik --configfile traefik.yaml
# The nodes are in traefik-routes.yaml. An access log would have each socket's URL, with the published client's token.
#
# Traefik keeps the sockets to a node that hangs, and their clients save nothing.
# So have a supervisor restart a node whose /livez has not answered for 30 seconds.

global:
  checkNewVersion: false
  sendAnonymousUsage: false

entryPoints:
  clients:
    address: 0.0.0.0:8080
    transport:
      respondingTimeouts:
        readTimeout: 30m # the default of a minute ends a large upload on a slow line

providers:
  file:
    filename: traefik-routes.yaml
