# -- Number of nodes. Ignored with `autoscaling.enabled` or `autoscaling.external`; `mode: file` always runs one.
replicaCount: 3

# -- `cluster`: a Deployment whose nodes share rooms through Redis. `file`: one node that keeps rooms on a volume,
# or in the `archive`.
mode: cluster

image:
  # -- Registry to pull from; empty for the default of the container runtime.
  registry: ""
  # -- Repository of the image.
  repository: weft
  # -- Image tag; defaults to the chart's appVersion.
  tag: ""
  # -- Image digest, such as `sha256:…`; overrides the tag.
  digest: ""
  # -- Image pull policy.
  pullPolicy: IfNotPresent

# -- Secrets to pull the images with, such as `[{name: regcred}]`.
imagePullSecrets: []

# -- Replaces the chart's name in the names of objects.
nameOverride: ""

# -- Replaces the whole name.
fullnameOverride: ""

serviceAccount:
  # -- Create a service account. It gets no rights and no token: Weft does not talk to Kubernetes.
  create: true
  # -- Service account name; defaults to the full name if the account is created, otherwise `default`.
  name: ""
  # -- Service account annotations, such as `eks.amazonaws.com/role-arn` for the archive's credentials.
  annotations: {}

# -- Labels of every object.
commonLabels: {}

# -- Labels of Weft's pods.
podLabels: {}

# -- Annotations of Weft's pods.
podAnnotations: {}

# Client authorization: set one of existingSecret, jwksUrl and webhookUrl.
auth:
  # -- Secret with the token signing secrets (HS256), one per line. All are accepted, and the file is reloaded when it
  # changes, so they can be rotated without a restart.
  existingSecret: ""
  # -- Key within that Secret.
  jwtSecretKey: jwt-secret
  # -- URL of a JSON Web Key Set for verifying tokens. A URL with a password belongs in a Secret: see
  # "Secrets" in README.md.
  jwksUrl: ""
  # -- URL called to authorize each client. A URL with a password belongs in a Secret.
  webhookUrl: ""
  # -- Required value of a token's `iss` claim.
  issuer: ""
  # -- Value that a token's `aud` claim must equal or contain.
  audience: ""
  # -- Role in the token of `helm test`, if the rules have roles. It must create and delete any component.
  testRole: ""

# The Redis through which nodes share rooms (`mode: cluster`).
redis:
  # -- Secret that holds the URL of Redis, user and password included.
  existingSecret: ""
  # -- Key within that Secret.
  urlKey: redis-url
  # -- Key in the same Secret with CA certificates (PEM) for verifying Redis; empty to use the public CAs.
  caKey: ""
  # -- Key in the same Secret with a client certificate (PEM) to present to Redis; empty for none.
  certKey: ""
  # -- Key in the same Secret with that certificate's private key (PEM), unless `certKey` contains it.
  privateKeyKey: ""
  embedded:
    # -- Run Redis in the cluster to try Weft out. It is one pod; production needs a properly operated Redis.
    enabled: false
    # -- Redis image, 6.2 or later. It must contain redis-server, and with a password also sh, tr, od and sed.
    image: redis:7.4-alpine
    # -- Secret that holds a password for this Redis; empty for no password.
    existingSecret: ""
    # -- Key within that Secret.
    passwordKey: redis-password
    networkPolicy:
      # -- Let only Weft's nodes reach this Redis. `networkPolicy.enabled` does that too.
      enabled: true
      # -- Who else may reach it, such as a backup job, as in `from` of a NetworkPolicy.
      extraFrom: []
    persistence:
      # -- Store Redis data on a volume; otherwise rooms are lost with the pod.
      enabled: true
      # -- Size of the volume.
      size: 1Gi
      # -- Storage class of the volume; empty for the cluster's default.
      storageClass: ""
    # -- Resources of the Redis container.
    resources:
      requests:
        cpu: 50m
        memory: 64Mi

# The bucket, database or folder that keeps the documents: set url or existingSecret.
archive:
  # -- Where the archive is, such as `s3://bucket/prefix?region=eu-west-1`; see "The archive" in README.md. A URL with
  # a password belongs in a Secret.
  url: ""
  # -- Secret that holds the URL instead.
  existingSecret: ""
  # -- Key within that Secret.
  urlKey: archive-url
  # -- Secret whose keys become environment variables, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or
  # `PGPASSWORD`.
  credentialsSecret: ""
  webIdentity:
    # -- Role to assume with a token of the service account, in a cluster that does not inject one by itself.
    roleArn: ""
    # -- Audience of that token.
    audience: sts.amazonaws.com
  # -- The revision of the release that runs `weft archive init`: 1 is the install, and 0 is none.
  initAtRevision: 1
  # -- How soon after a change a room is in the archive; empty for Weft's default, 10s.
  interval: ""
  # -- How long after its last use a room leaves Redis (`mode: cluster`); empty for Weft's default, 10m.
  coldAfter: ""
  # -- How long every change of a room is kept, such as `90d` or `3y`; `0` for only the present and named versions; empty for Weft's default, 30d.
  historyRetention: ""
  # -- The NetworkPolicy's egress rules for the archive; empty for its port, anywhere.
  egress: []

# The files of rooms, such as images.
files:
  # -- (bool) Let clients and backends store files, on the volume or in the archive. By default they are on, except in a cluster without an archive.
  # Their limits go into `settings`: `max-file-bytes`, `max-room-file-bytes` and `max-uploads-per-minute`.
  enabled: null

# Gossip encryption (`mode: cluster`).
gossip:
  # -- Secret with the gossip keys, one per line: 16, 24 or 32 bytes in base64. The first encrypts, all decrypt. Without
  # it, anyone who can reach port 7946 can take part.
  existingSecret: ""
  # -- Key within that Secret.
  key: gossip-key

# Access to the HTTP API, which is served on the admin port.
api:
  # -- Secret that lists the API keys, as printed by `weft keys new`; reloaded when it changes. Without it, the API
  # answers only through `kubectl port-forward`.
  existingSecret: ""
  # -- Key within that Secret.
  key: api-keys

# Endpoints that receive room events.
webhooks:
  # -- Secret that lists the endpoints, `[{url: https://…, secret: whsec_…}]`; reloaded when it changes.
  existingSecret: ""
  # -- Key within that Secret.
  key: webhooks

# What a document may hold; see docs/rules.md. Nodes reload both without a restart.
rules:
  # -- The rules file (docs/rules.md), as text (`--set-file rules.content=rules.yaml`) or as a mapping. A mapping loses the order of roles, which matters if a token lists several.
  content: null
  # -- The text of the file that the rules name with `schema: schema.json` (`--set-file rules.schema=schema.json`).
  schema: ""

# -- Any other setting, by its name in the configuration file, such as `save-interval: 1s`; see docs/reference/settings.md.
# Settings controlled by another chart value are rejected here. Cluster settings have no effect with `mode: file`.
settings: {}

# How a rollout replaces the nodes (`mode: cluster`).
strategy:
  # -- `RollingUpdate`, or `Recreate`, which stops all nodes first.
  type: RollingUpdate
  rollingUpdate:
    # -- How many new pods start at once. With all of them, each client reconnects once.
    maxSurge: 100%
    # -- How many old pods may stop before their replacements are ready.
    maxUnavailable: 0

# -- How long a new pod must be ready before an old one stops (`mode: cluster`). Raise it if the load balancer
# takes longer to register a pod.
minReadySeconds: 10

drain:
  # -- Time allowed at shutdown for a node to hand over its rooms, close its sockets and finish its requests.
  timeoutSeconds: 45
  # -- Sockets closed per second; raised if needed to finish in time. 0: at least 25, within a quarter of the timeout.
  rate: 0

# -- Time allowed after the drain to close remaining sockets and save rooms.
shutdownTimeoutSeconds: 30

# -- (int) How long a terminating pod waits for load balancers to stop sending it clients. The default depends on
# `loadBalancer.profile`.
preStopSeconds: null

# -- (int) How long Kubernetes gives a pod to terminate. Defaults to preStop + drain + shutdown + 10. Values below
# that or above 600 are rejected.
terminationGracePeriodSeconds: null

loadBalancer:
  # -- Load balancer in front of Weft: `generic`, `alb`, `nlb`, `gke`, `envoy` or `nginx`; see "Load
  # balancers" in README.md.
  profile: generic
  # -- Send all clients of a room to one node, which is faster; for the `nginx` profile with an Ingress.
  hashOnRoom: false
  # -- With the `envoy` profile and an HTTPRoute, create a BackendTrafficPolicy if the cluster has Envoy Gateway.
  trafficPolicy: true

service:
  # -- Type of the Service for clients.
  type: ClusterIP
  # -- Service port.
  port: 80
  # -- Service annotations; they override the profile's.
  annotations: {}

admin:
  service:
    # -- Port of the Service for `/livez`, `/readyz`, `/metrics` and the HTTP API.
    port: 9090
    # -- Admin Service annotations.
    annotations: {}

# Gateway API, preferred over an Ingress.
httpRoute:
  # -- Create an HTTPRoute.
  enabled: false
  # -- Gateways to attach the route to; at least one.
  parentRefs: []
  # -- Host names that the route matches.
  hostnames: []
  # -- HTTPRoute annotations.
  annotations: {}

ingress:
  # -- Create an Ingress.
  enabled: false
  # -- Ingress class.
  className: ""
  # -- Ingress annotations; they override the profile's.
  annotations: {}
  # -- Hosts and their paths: `[{host: canvas.example.com, paths: [{path: /, pathType: Prefix}]}]`.
  hosts: []
  # -- The `tls` section of the Ingress.
  tls: []

# -- Resources of Weft's container. Size them for the load. Weft uses three quarters of the memory limit unless
# `memory-limit` is set.
resources:
  requests:
    cpu: 100m
    memory: 128Mi

podDisruptionBudget:
  # -- Create a PodDisruptionBudget if there is more than one node.
  enabled: true
  # -- How many pods may be evicted at a time.
  maxUnavailable: 1

autoscaling:
  # -- Create a HorizontalPodAutoscaler (`mode: cluster`).
  enabled: false
  # -- Leave the number of nodes to an autoscaler of your own, such as KEDA's ScaledObject.
  external: false
  # -- Minimum number of nodes.
  minReplicas: 3
  # -- Maximum number of nodes.
  maxReplicas: 10
  # -- Target for how near a node is to refusing clients, such as 60. It needs a custom metrics adapter; 0
  # disables scaling by saturation.
  targetSaturationPercentage: 0
  # -- Target rate of received messages per node, which needs a custom metrics adapter;
  # 0 disables scaling by messages.
  targetMessagesPerSecond: 0
  # -- Target CPU use per node, as a percentage of its request, or of one core with the default request; 0 disables
  # scaling by CPU.
  targetCPUUtilizationPercentage: 70
  # -- Target connections per node, from the pod metric `weft_connections`, which needs a custom metrics adapter; 0
  # disables scaling by connections.
  targetConnections: 20000

networkPolicy:
  # -- Create a NetworkPolicy.
  enabled: false
  # -- Who may reach the client port, as in `from` of a NetworkPolicy; empty for everyone.
  clientFrom: []
  # -- Who may reach the admin port, such as Prometheus; empty for nobody but the kubelet, which needs no rule.
  adminFrom: []
  # -- Where Redis is (port 6379), as in `to` of a NetworkPolicy; empty for anywhere.
  redisTo: []
  # -- More egress rules, such as one for a Redis on another port.
  extraEgress: []

serviceMonitor:
  # -- Create a ServiceMonitor for the Prometheus operator.
  enabled: false
  # -- Labels that Prometheus selects on. kube-prometheus-stack needs `release`, with the name of its own release.
  labels: {}
  # -- How often to scrape; empty for Prometheus' default.
  interval: ""

prometheusRule:
  # -- Create a PrometheusRule with the alerts on the metrics that `serviceMonitor` scrapes.
  enabled: false
  # -- Labels that Prometheus selects on. kube-prometheus-stack needs `release`, with the name of its own release.
  labels: {}
  # -- Runbook URL; each alert links to its heading there.
  runbookUrl: https://github.com/weftsync/weft/blob/main/docs/alerts.md

dashboard:
  # -- Create a ConfigMap with a dashboard for Grafana's sidecar.
  enabled: false
  # -- Labels that the sidecar selects on.
  labels:
    grafana_dashboard: "1"

# The volume of `mode: file`.
persistence:
  # -- Give the node a volume. With an archive it can do without, but with a bucket the write-ahead log is then lost
  # with the pod.
  enabled: true
  # -- Size of the volume.
  size: 8Gi
  # -- Storage class of the volume; empty for the cluster's default.
  storageClass: ""

# -- Extra environment variables, such as OpenTelemetry's; they may refer to Secrets.
extraEnv: []

# -- Extra sources of environment variables. They may supply the authorization and Redis settings, such as
# `WEFT_REDIS_URL`, so the chart requires neither when this is set.
extraEnvFrom: []

# -- Extra arguments for `weft serve`.
extraArgs: []

# -- Extra volumes for Weft's pods.
extraVolumes: []

# -- Extra volume mounts for Weft's container.
extraVolumeMounts: []

# -- Extra sidecar containers.
extraContainers: []

# -- Extra init containers.
extraInitContainers: []

# -- Extra objects, as YAML or strings; both are rendered as templates.
extraObjects: []

# -- Labels of the machines to run on.
nodeSelector: {}

# -- Taints to tolerate.
tolerations: []

# -- Affinity of the pods.
affinity: {}

# -- How to spread the nodes. A constraint without a `labelSelector` counts this release's nodes.
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway

# -- Priority class of the pods.
priorityClassName: ""

# -- Security context of every pod. It passes the restricted Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# -- Security context of every container.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop:
      - ALL
