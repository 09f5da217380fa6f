# The routes of traefik.yaml. Traefik cannot hash on a query parameter, so a room's sockets are spread over the nodes.

http:
  routers:
    sockets:
      rule: HeaderRegexp(`Upgrade`, `(?i)websocket`)
      middlewares: [another-node]
      service: weft
    # To retry an upload, Traefik would hold all of it in memory. The client retries it instead.
    files:
      rule: PathPrefix(`/`)
      service: weft

  middlewares:
    # A node that is overloaded or stopping answers 503, and another node takes the client.
    another-node:
      retry:
        attempts: 5
        status: ["503"]

  services:
    weft:
      loadBalancer:
        serversTransport: weft
        healthCheck:
          path: /readyz
          interval: 500ms
          timeout: 3s
        servers:
          - url: http://weft-1:8080
          - url: http://weft-2:8080
          - url: http://weft-3:8080

  serversTransports:
    weft:
      forwardingTimeouts:
        dialTimeout: 1s
        responseHeaderTimeout: 60s # ends an attempt to connect to a node that has just begun to hang
