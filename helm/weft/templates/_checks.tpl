{{/*
Rules across values that the schema cannot express. Each failure says what to do.
*/}}

{{/* Settings that have their own chart value, or that the chart must control. */}}
{{- define "weft.reservedSettings" -}}
listen: the chart's ports are fixed; set service.port
admin-listen: the chart's ports are fixed; set admin.service.port
one-port: the chart has a client port and an admin port
gossip-listen: the chart's ports are fixed
gossip-advertise: the chart sets it to the pod's address
peer-listen: the chart's ports are fixed
peer-advertise: the chart sets it to the pod's address
node-name: the chart sets it to the pod's name
join: the chart sets it to the release's gossip Service
store: set mode
data-dir: in file mode the volume is always mounted at /data
drain-timeout: set drain.timeoutSeconds, which the chart uses to compute the termination grace period
drain-rate: set drain.rate
shutdown-timeout: set shutdownTimeoutSeconds, which the chart uses to compute the termination grace period
auth-jwks-url: set auth.jwksUrl, or, if it holds a password, WEFT_AUTH_JWKS_URL in extraEnv, from a Secret
auth-webhook-url: set auth.webhookUrl, or, if it holds a password, WEFT_AUTH_WEBHOOK_URL in extraEnv, from a Secret
auth-issuer: set auth.issuer
auth-audience: set auth.audience
auth-jwt-secret: a secret does not belong in a ConfigMap; put it in a Secret and set auth.existingSecret
auth-jwt-secret-file: set auth.existingSecret and auth.jwtSecretKey
gossip-key: a secret does not belong in a ConfigMap; put it in a Secret and set gossip.existingSecret
gossip-key-file: set gossip.existingSecret and gossip.key
redis-url: a secret does not belong in a ConfigMap; put it in a Secret and set redis.existingSecret
redis-url-file: set redis.existingSecret and redis.urlKey
redis-ca-file: set redis.existingSecret and redis.caKey
redis-cert-file: set redis.existingSecret and redis.certKey
redis-key-file: set redis.existingSecret and redis.privateKeyKey
archive-url: set archive.url, or, if it holds a password, put it in a Secret and set archive.existingSecret
archive-url-file: set archive.existingSecret and archive.urlKey
archive-interval: set archive.interval
cold-after: set archive.coldAfter
files: set files.enabled
history-retention: set archive.historyRetention
api-keys: a secret does not belong in a ConfigMap; put it in a Secret and set api.existingSecret
api-keys-file: set api.existingSecret and api.key
webhook-url: a URL that may hold a secret does not belong in a ConfigMap; list it in a Secret and set webhooks.existingSecret
webhook-secret: a secret does not belong in a ConfigMap; list the endpoint in a Secret and set webhooks.existingSecret
webhooks: a secret does not belong in a ConfigMap; put it in a Secret and set webhooks.existingSecret
webhooks-file: set webhooks.existingSecret and webhooks.key
config: the chart generates the configuration file
{{- end }}

{{/* Settings that extraEnv and extraArgs may not set, because the chart's timings and Services depend on them. */}}
{{- define "weft.fixedSettings" -}}
[listen, one-port, admin-listen, gossip-listen, gossip-advertise, peer-listen, peer-advertise, node-name, join, store, data-dir, drain-timeout, drain-rate, shutdown-timeout, start-timeout, config]
{{- end }}

{{/* Settings that apply only in a cluster or with one kind of authorizer. Weft refuses to start with them otherwise. */}}
{{- define "weft.settingsOnlyFor" -}}
cluster: [redis-tls-skip-verify, redis-volatile, redis-max-connections, redis-prefix, cluster-id, gossip-insecure, lease-ttl, rebalance, max-session-buffer, max-node-buffer, max-log-bytes, max-out-bytes, start-timeout]
jwt: [auth-room-claim, auth-write-claim, auth-metadata-claim, auth-role-claim, auth-client-claim, auth-require-exp, auth-issuer, auth-audience]
webhook: [auth-webhook-headers]
{{- end }}

{{/* The name of a setting that an extra variable or argument sets, or "". Takes a dict of root and settings. */}}
{{- define "weft.setOutside" -}}
{{- $root := .root }}
{{- $found := "" }}
{{- range $name := .settings }}
{{- range $root.Values.extraEnv }}
{{- if eq .name (printf "WEFT_%s" ($name | upper | replace "-" "_")) }}{{ $found = $name }}{{ end }}
{{- end }}
{{- range $root.Values.extraArgs }}
{{- if regexMatch (printf "^--?%s(=|$)" $name) (toString .) }}{{ $found = $name }}{{ end }}
{{- end }}
{{- end }}
{{- $found }}
{{- end }}

{{- define "weft.check" -}}
{{- $v := .Values }}
{{- $reserved := fromYaml (include "weft.reservedSettings" .) }}
{{- range $name, $_ := $v.settings }}
{{- if hasKey $reserved $name }}
{{- fail (printf "settings.%s: %s." $name (get $reserved $name)) }}
{{- end }}
{{- end }}
{{- $fixed := fromYamlArray (include "weft.fixedSettings" .) }}
{{- with include "weft.setOutside" (dict "root" . "settings" $fixed) }}
{{- fail (printf "extraEnv, extraArgs: %s is set by the chart: %s." . (get $reserved . | default "move it to settings")) }}
{{- end }}
{{- include "weft.checkAuth" . }}
{{- include "weft.checkArchive" . }}
{{- include "weft.checkFiles" . }}
{{- include "weft.checkTwice" . }}
{{- if include "weft.clustered" . }}
{{- include "weft.checkRedis" . }}
{{- else if $v.autoscaling.enabled }}
{{- fail "autoscaling.enabled: file mode runs a single node, because its files cannot be shared. Set mode: cluster, or disable autoscaling." }}
{{- else if $v.autoscaling.external }}
{{- fail "autoscaling.external: file mode runs a single node, because its files cannot be shared. Set mode: cluster, or turn this off." }}
{{- else }}
{{- $shared := concat (list "redis-url" "redis-url-file" "cold-after") (get (fromYaml (include "weft.settingsOnlyFor" .)) "cluster") }}
{{- with include "weft.setOutside" (dict "root" . "settings" $shared) }}
{{- fail (printf "extraEnv, extraArgs: %s has no effect in file mode, where rooms are on a volume, not in Redis. Remove it, or set mode: cluster." .) }}
{{- end }}
{{- end }}
{{- if $v.autoscaling.enabled }}
{{- include "weft.checkAutoscaling" . }}
{{- end }}
{{- if and $v.ingress.enabled (not $v.ingress.hosts) }}
{{- fail "ingress.hosts: an Ingress without a host would match requests for every host. List at least one: [{host: canvas.example.com, paths: [{path: /, pathType: Prefix}]}]." }}
{{- end }}
{{- if and $v.loadBalancer.hashOnRoom (not (and $v.ingress.enabled (eq $v.loadBalancer.profile "nginx"))) }}
{{- fail "loadBalancer.hashOnRoom: the chart can set this only for ingress-nginx. Set ingress.enabled and loadBalancer.profile: nginx, or make your own load balancer hash the query parameter roomId; the chart's README has a policy for Envoy Gateway." }}
{{- end }}
{{- if and $v.httpRoute.enabled (not $v.httpRoute.parentRefs) }}
{{- fail "httpRoute.parentRefs: an HTTPRoute without a Gateway does nothing. List at least one: [{name: my-gateway}]." }}
{{- end }}
{{- range $v.extraVolumes }}
{{- if or (has .name (list "config" "auth" "redis" "gossip" "api" "webhooks" "data" "archive-url" "archive-token")) (and (include "weft.redisPassword" $) (eq (toString .name) "redis-password")) }}
{{- fail (printf "extraVolumes: %s is already one of the chart's volumes. Choose a different name." .name) }}
{{- end }}
{{- end }}
{{- range concat ($v.extraContainers | default list) ($v.extraInitContainers | default list) }}
{{- if eq (toString .name) "weft" }}
{{- fail "extraContainers, extraInitContainers: weft is the server's container. Choose a different name." }}
{{- end }}
{{- end }}
{{- $_ := include "weft.graceSeconds" . }}
{{- end }}

{{/* Kubernetes rejects duplicate variables, and Weft rejects a secret set together with its file. */}}
{{- define "weft.checkTwice" -}}
{{- range fromYamlArray (include "weft.env" .) }}
{{- $setting := .name | trimPrefix "WEFT_" | lower | replace "_" "-" }}
{{- with include "weft.setOutside" (dict "root" $ "settings" (list $setting (trimSuffix "-file" $setting))) }}
{{- fail (printf "extraEnv, extraArgs: %s is also set by another chart value. Remove one of them." .) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "weft.checkAuth" -}}
{{- $a := .Values.auth }}
{{- $outside := include "weft.setOutside" (dict "root" . "settings" (list "auth-jwt-secret" "auth-jwt-secret-file" "auth-jwks-url" "auth-public-key-file" "auth-webhook-url" "dev")) }}
{{- $kinds := list }}
{{- with $a.existingSecret }}{{ $kinds = append $kinds "auth.existingSecret" }}{{ end }}
{{- with $a.jwksUrl }}{{ $kinds = append $kinds "auth.jwksUrl" }}{{ end }}
{{- with $a.webhookUrl }}{{ $kinds = append $kinds "auth.webhookUrl" }}{{ end }}
{{- if include "weft.setting" (list . "auth-public-key-file") }}{{ $kinds = append $kinds "settings.auth-public-key-file" }}{{ end }}
{{- if include "weft.dev" . }}{{ $kinds = append $kinds "settings.dev" }}{{ end }}
{{- with $outside }}{{ $kinds = append $kinds (printf "%s in extraEnv or extraArgs" .) }}{{ end }}
{{- if not (or $kinds .Values.extraEnvFrom) }}
{{- /* The content of extraEnvFrom is unknown until the pod starts. */}}
{{- fail (printf `auth: no authorization is configured. Create a Secret with the token signing key:

  kubectl create secret generic weft-auth --namespace %s --from-literal=%s="$(openssl rand -base64 32)"

Then pass --set auth.existingSecret=weft-auth. Or set auth.jwksUrl or auth.webhookUrl.` .Release.Namespace $a.jwtSecretKey) }}
{{- end }}
{{- if gt (len $kinds) 1 }}
{{- fail (printf "auth: %s cannot be set together. Choose one authorization method." (join " and " $kinds)) }}
{{- end }}
{{- with $kinds }}
{{- include "weft.checkIdle" (dict "root" $ "kind" (first .) "webhook" (or $a.webhookUrl (eq $outside "auth-webhook-url")) "dev" (or (include "weft.dev" $) (eq $outside "dev"))) }}
{{- end }}
{{- end }}

{{/* Token requirements that nothing checks would give false security, so Weft refuses to start with them. */}}
{{- define "weft.checkIdle" -}}
{{- $v := .root.Values }}
{{- $only := fromYaml (include "weft.settingsOnlyFor" .root) }}
{{- $idle := list }}
{{- if not .webhook }}{{ $idle = $only.webhook }}{{ end }}
{{- if or .webhook .dev }}{{ $idle = concat $idle $only.jwt }}{{ end }}
{{- $set := include "weft.setOutside" (dict "root" .root "settings" $idle) }}
{{- range $name, $value := $v.settings }}
{{- if and (has $name $idle) (not (kindIs "invalid" $value)) }}{{ $set = printf "settings.%s" $name }}{{ end }}
{{- end }}
{{- if and (has "auth-issuer" $idle) (or $v.auth.issuer $v.auth.audience) }}{{ $set = "auth.issuer or auth.audience" }}{{ end }}
{{- with $set }}
{{- fail (printf "auth: %s has no effect with %s. Remove it." . $.kind) }}
{{- end }}
{{- end }}

{{- define "weft.checkRedis" -}}
{{- $r := .Values.redis }}
{{- $outside := include "weft.setOutside" (dict "root" . "settings" (list "redis-url" "redis-url-file")) }}
{{- if not (or $r.existingSecret $r.embedded.enabled $outside .Values.extraEnvFrom) }}
{{- fail (printf `redis: cluster mode requires Redis, but none is configured. Create a Secret with its URL:

  kubectl create secret generic weft-redis --namespace %s --from-literal=%s='rediss://user:password@host:6379/0'

Then pass --set redis.existingSecret=weft-redis. To try Weft out: --set redis.embedded.enabled=true. For one node that keeps rooms on a volume: --set mode=file.` .Release.Namespace $r.urlKey) }}
{{- end }}
{{- if and $r.existingSecret $r.embedded.enabled }}
{{- fail "redis: existingSecret and embedded.enabled cannot be set together: Weft uses only one Redis. The embedded one takes its password from redis.embedded.existingSecret." }}
{{- end }}
{{- if and $r.embedded.existingSecret (not $r.embedded.enabled) }}
{{- fail "redis.embedded.existingSecret has no effect without redis.embedded.enabled. The password of your own Redis belongs in the URL in redis.existingSecret." }}
{{- end }}
{{- end }}

{{- define "weft.checkAutoscaling" -}}
{{- $h := .Values.autoscaling }}
{{- $resources := .Values.resources | default dict }}
{{- if $h.external }}
{{- fail "autoscaling.external: two autoscalers would work against each other. Turn off either this or autoscaling.enabled." }}
{{- end }}
{{- if gt (int $h.minReplicas) (int $h.maxReplicas) }}
{{- fail (printf "autoscaling.minReplicas: %d is more than maxReplicas, %d." (int $h.minReplicas) (int $h.maxReplicas)) }}
{{- end }}
{{- if not (or $h.targetSaturationPercentage $h.targetMessagesPerSecond $h.targetCPUUtilizationPercentage $h.targetConnections) }}
{{- fail "autoscaling: set targetSaturationPercentage, targetMessagesPerSecond, targetCPUUtilizationPercentage or targetConnections; otherwise there is no metric to scale on." }}
{{- end }}
{{- if and $h.targetCPUUtilizationPercentage (not (dig "requests" "cpu" "" $resources)) (not (dig "limits" "cpu" "" $resources)) }}
{{- fail "autoscaling.targetCPUUtilizationPercentage: this is a percentage of resources.requests.cpu, which is not set." }}
{{- end }}
{{- end }}
