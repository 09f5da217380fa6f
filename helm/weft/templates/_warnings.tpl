{{/* Warnings about unsafe configuration, one paragraph each, for the notes. */}}
{{- define "weft.warnings" -}}
{{- $name := include "weft.fullname" . }}
{{- $v := .Values }}
{{ if include "weft.dev" . }}
- settings.dev lets anyone who can reach Weft read and write every room.
{{- end }}
{{- if include "weft.embeddedRedis" . }}
- The embedded Redis is not for production: it is one pod
  {{- if not (or $v.redis.embedded.persistence.enabled (include "weft.archived" .)) }}, and all rooms are lost with it{{ end }}.
{{- if not (include "weft.redisPassword" .) }}
- The embedded Redis has no password:
  {{- if include "weft.redisRestricted" . }} only its NetworkPolicy protects the rooms, if the cluster enforces it.
  {{- else }} every pod in this cluster can read and change all rooms.
  {{- end }} Create one:
    kubectl create secret generic {{ $name }}-redis-password --namespace {{ .Release.Namespace }} --from-literal={{ $v.redis.embedded.passwordKey | default "redis-password" }}="$(openssl rand -base64 32)"
  Then set redis.embedded.existingSecret to that Secret's name.
{{- end }}
{{- end }}
{{- $outside := include "weft.setOutside" (dict "root" . "settings" (list "gossip-key" "gossip-key-file")) }}
{{- if and (include "weft.clustered" .) (not (or $v.gossip.existingSecret $outside)) }}
- Gossip between nodes is not encrypted: anyone who can reach port 7946 can join it. Create a key:
    kubectl create secret generic {{ $name }}-gossip --namespace {{ .Release.Namespace }} --from-literal={{ $v.gossip.key }}="$(openssl rand -base64 32)"
  Then set gossip.existingSecret to that Secret's name.
{{- end }}
{{- if $v.autoscaling.enabled }}
{{- if $v.autoscaling.targetCPUUtilizationPercentage }}
- The autoscaler scales on CPU, which adds more nodes than needed, above all with less than one core for each.
  Scale on saturation and messages instead, as the chart's examples/production.yaml does.
{{- end }}
{{- if and (include "weft.scalesOnPodMetrics" .) (not $v.autoscaling.targetSaturationPercentage) }}
- The autoscaler does not notice when nodes are overloaded or short of memory. Set autoscaling.targetSaturationPercentage to 60.
{{- else if and $v.autoscaling.targetSaturationPercentage (le (int $v.autoscaling.targetSaturationPercentage) 25) }}
- A node with light traffic has a saturation of 25 %, so the autoscaler will keep adding nodes. Set autoscaling.targetSaturationPercentage to 60.
{{- end }}
{{- end }}
{{- if include "weft.autoscaled" . }}
{{- if not (or (hasKey ($v.settings | default dict) "rebalance") (include "weft.setOutside" (dict "root" . "settings" (list "rebalance")))) }}
- Open sockets do not move to the nodes that the autoscaler adds. Set settings.rebalance to true.
{{- end }}
{{- end }}
{{- $scraped := or $v.serviceMonitor.enabled $v.prometheusRule.enabled $v.autoscaling.external (include "weft.scalesOnPodMetrics" .) }}
{{- if and $scraped $v.networkPolicy.enabled (not $v.networkPolicy.adminFrom) }}
- The NetworkPolicy keeps Prometheus from the metrics, so alerts and an autoscaler are blind. Name it in networkPolicy.adminFrom:
    [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
{{- end }}
{{- range $kind := list "serviceMonitor" "prometheusRule" }}
{{- $object := get $v $kind }}
{{- if and $object.enabled (not $object.labels) (not (hasKey ($v.commonLabels | default dict) "release")) }}
- kube-prometheus-stack ignores a {{ title $kind }} without its label. Set {{ $kind }}.labels.release to the name of that chart's release.
{{- end }}
{{- end }}
{{- if not (or $v.ingress.tls $v.httpRoute.enabled) }}
- Weft does not terminate TLS. Put a load balancer with a certificate in front of it.
{{- end }}
{{- if not (include "weft.setting" (list . "allowed-origins")) }}
- Pages from any origin can connect if they have a token. Restrict them with settings.allowed-origins.
{{- end }}
{{- if not $v.networkPolicy.enabled }}
- Every pod in this cluster can reach the admin port. Set networkPolicy.enabled to restrict it.
{{- end }}
{{- end }}
