# Envoy in front of three Weft nodes: envoy -c envoy.yaml
# This follows Envoy's API reference. Unlike the other files here, it has not been run.
#
# Envoy keeps a socket to a node that hangs for as long as the client sends, and that client saves nothing.
# So have a supervisor restart a node whose /livez has not answered for 30 seconds.
# Do not set close_connections_on_host_health_failure: a node that drains or is cordoned fails the health check too.

static_resources:
  listeners:
    - name: clients
      address:
        socket_address: {address: 0.0.0.0, port_value: 8080}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: clients
                use_remote_address: true # adds X-Forwarded-For
                upgrade_configs:
                  - upgrade_type: websocket
                http_filters:
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: weft
                      domains: ["*"]
                      # A node that is overloaded or stopping answers 503, and another node takes the client.
                      retry_policy:
                        retry_on: connect-failure,retriable-status-codes
                        retriable_status_codes: [503]
                        num_retries: 5
                        host_selection_retry_max_attempts: 10
                        retry_host_predicate:
                          - name: envoy.retry_host_predicates.previous_hosts
                            typed_config:
                              "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                      routes:
                        # A request for a file goes to any node. The default timeout would end it after 15 seconds.
                        - match:
                            prefix: /
                            query_parameters:
                              - {name: file, present_match: true}
                          route: {cluster: weft, timeout: 0s}
                        # A room's sockets share a node, which is faster.
                        - match: {prefix: /}
                          route:
                            cluster: weft
                            timeout: 0s
                            idle_timeout: 60s # Weft pings every 25 seconds
                            hash_policy:
                              - query_parameter: {name: roomId}

  clusters:
    - name: weft
      type: STRICT_DNS # follows a node that comes back at a new address
      lb_policy: RING_HASH
      connect_timeout: 1s
      # Each socket counts. The defaults are 1024, and 3 for retries.
      circuit_breakers:
        thresholds:
          - {max_connections: 100000, max_pending_requests: 100000, max_requests: 100000, max_retries: 100000}
      health_checks:
        - http_health_check: {path: /readyz}
          interval: 0.5s
          no_traffic_interval: 0.5s
          timeout: 3s
          unhealthy_threshold: 2
          healthy_threshold: 1
      load_assignment:
        cluster_name: weft
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: weft-1, port_value: 8080}}}
              - endpoint: {address: {socket_address: {address: weft-2, port_value: 8080}}}
              - endpoint: {address: {socket_address: {address: weft-3, port_value: 8080}}}
