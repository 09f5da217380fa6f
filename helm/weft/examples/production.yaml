# A production cluster that grows with its active users. It needs the three Secrets of the chart's README, the
# Prometheus operator and prometheus-adapter. Add your image, your archive, and a route or an Ingress.
auth:
  existingSecret: weft-auth
redis:
  existingSecret: weft-redis
gossip:
  existingSecret: weft-gossip

# For more than 1000 active users, multiply the resources and the target of messages by the same number,
# and use a Redis Cluster with a master for each 1100.
# There is no CPU limit, because throttling stalls every room of a node.
resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

autoscaling:
  enabled: true
  minReplicas: 3
  # Five nodes are about as much as you should plan for a single Redis: see Sizing in docs/operate.md.
  maxReplicas: 5
  # Calculated: 200 active users for one core of an AMD EPYC, who send 12.8 messages a second each.
  targetMessagesPerSecond: 2500
  # Messages miss the memory of idle boards, and fall when a node is overloaded. Saturation covers both.
  targetSaturationPercentage: 60
  targetConnections: 0
  targetCPUUtilizationPercentage: 0

settings:
  # Without this, a new node gets only the clients that connect later.
  rebalance: true

# kube-prometheus-stack reads only the objects that have the name of its own release in this label. Put yours here.
# With networkPolicy.enabled, also name Prometheus in networkPolicy.adminFrom.
serviceMonitor:
  enabled: true
  labels:
    release: kube-prometheus-stack
prometheusRule:
  enabled: true
  labels:
    release: kube-prometheus-stack
dashboard:
  enabled: true
