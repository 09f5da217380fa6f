{{/* For the notes: where a load balancer may log a URL's query, although the chart has set all that a route can. */}}
{{- define "weft.queryLogs" -}}
{{- $v := .Values }}
{{- $profile := $v.loadBalancer.profile }}
{{- if and (eq $profile "nginx") $v.ingress.enabled (not $v.httpRoute.enabled) -}}
The Ingress turns its access log off, but ingress-nginx's error log has the URL of a failed request: set error-log-level to crit in the controller's ConfigMap.
{{- else if and (include "weft.needsBackendConfig" .) (not $v.httpRoute.enabled) -}}
The BackendConfig turns the load balancer's access log off. Leave it off.
{{- else if eq $profile "gke" -}}
The chart cannot turn this access log off: set logging.enabled to false in your GCPBackendPolicy, or logging.enable in your BackendConfig.
{{- else if eq $profile "envoy" -}}
Envoy's access log has the query, and a route cannot change that: remove it from the format in Envoy Gateway's EnvoyProxy, or in the configuration of Contour or Istio.
{{- else if eq $profile "alb" -}}
An ALB's access log has the query, and a route cannot change that: leave that log off, as it is by default.
{{- else if eq $profile "nlb" -}}
An NLB logs no URLs. Keep queries out of the access log of any proxy in front of it.
{{- else -}}
The chart cannot configure your load balancer's access log: keep queries out of it.
{{- end }}
{{- end }}
