{{/*
Pod termination: preStop (load balancers stop sending clients), then Weft's drain and shutdown, plus a
10-second margin.
*/}}
{{- define "weft.preStopSeconds" -}}
{{- if or (kindIs "invalid" .Values.preStopSeconds) (kindIs "string" .Values.preStopSeconds) }}
{{- include "weft.profilePreStopSeconds" . }}
{{- else }}
{{- int .Values.preStopSeconds }}
{{- end }}
{{- end }}

{{- define "weft.profilePreStopSeconds" -}}
{{- get (dict "alb" 30 "nlb" 120 "gke" 60 "envoy" 15 "nginx" 15) .Values.loadBalancer.profile | default 10 }}
{{- end }}

{{/* How long a load balancer must keep a deregistering target's sockets open: until Weft has closed them. */}}
{{- define "weft.deregistrationSeconds" -}}
{{- add (int (include "weft.preStopSeconds" .)) (int .Values.drain.timeoutSeconds) 15 }}
{{- end }}

{{- define "weft.computedGraceSeconds" -}}
{{- add (int (include "weft.preStopSeconds" .)) (int .Values.drain.timeoutSeconds) (int .Values.shutdownTimeoutSeconds) 10 }}
{{- end }}

{{- define "weft.graceSeconds" -}}
{{- $sum := printf "preStop %s + drain %d + shutdown %d + 10" (include "weft.preStopSeconds" .) (int .Values.drain.timeoutSeconds) (int .Values.shutdownTimeoutSeconds) }}
{{- $computed := int (include "weft.computedGraceSeconds" .) }}
{{- $grace := $computed }}
{{- if .Values.terminationGracePeriodSeconds }}
{{- $grace = int .Values.terminationGracePeriodSeconds }}
{{- if lt $grace $computed }}
{{- fail (printf "terminationGracePeriodSeconds: %d seconds is too short. Shutdown can take %s = %d, so Kubernetes would kill the pod while it drains. Leave the value empty, or shorten one of those steps." $grace $sum $computed) }}
{{- end }}
{{- end }}
{{- if gt $grace 600 }}
{{- fail (printf "A pod would have %d seconds to shut down (%s = %d), but the maximum is 600, because a Kubernetes node drain does not wait longer. Shorten preStopSeconds, drain.timeoutSeconds or shutdownTimeoutSeconds." $grace $sum $computed) }}
{{- end }}
{{- $grace }}
{{- end }}

{{/*
The annotations that each kind of load balancer needs; the chart's README says why.
The user's annotations take precedence.
*/}}
{{- define "weft.profile" -}}
{{- $profile := .Values.loadBalancer.profile }}
{{- if eq $profile "alb" }}
ingress:
  alb.ingress.kubernetes.io/target-type: ip
  alb.ingress.kubernetes.io/target-group-attributes: deregistration_delay.timeout_seconds={{ include "weft.deregistrationSeconds" . }}
  alb.ingress.kubernetes.io/success-codes: 200,426
{{- else if eq $profile "nlb" }}
service:
  service.beta.kubernetes.io/aws-load-balancer-type: external
  service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
  service.beta.kubernetes.io/aws-load-balancer-target-group-attributes: deregistration_delay.timeout_seconds={{ include "weft.deregistrationSeconds" . }},target_health_state.unhealthy.connection_termination.enabled=false
  service.beta.kubernetes.io/aws-load-balancer-healthcheck-protocol: tcp
{{- else if eq $profile "gke" }}
service:
  cloud.google.com/neg: '{"ingress": true}'
  {{- if include "weft.needsBackendConfig" . }}
  cloud.google.com/backend-config: '{"default": "{{ include "weft.fullname" . }}-gke"}'
  {{- end }}
{{- else if eq $profile "envoy" }}
ingress:
  projectcontour.io/websocket-routes: {{ include "weft.ingressPaths" . | quote }}
  projectcontour.io/response-timeout: infinity
  projectcontour.io/retry-on: gateway-error
  projectcontour.io/num-retries: "5"
service:
  {{- range list "connections" "pending-requests" "requests" "retries" }}
  projectcontour.io/max-{{ . }}: {{ include "weft.envoyLimit" $ | quote }}
  {{- end }}
{{- else if eq $profile "nginx" }}
ingress:
  nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
  nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
  nginx.ingress.kubernetes.io/proxy-next-upstream: error timeout http_503
  nginx.ingress.kubernetes.io/enable-access-log: "false"
  {{- if include "weft.filesEnabled" . }}
  nginx.ingress.kubernetes.io/proxy-body-size: "0"
  nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
  {{- end }}
  {{- if .Values.loadBalancer.hashOnRoom }}
  nginx.ingress.kubernetes.io/upstream-hash-by: $arg_roomId
  {{- end }}
{{- end }}
{{- end }}

{{/* The Ingress's paths, separated by commas. */}}
{{- define "weft.ingressPaths" -}}
{{- $paths := list }}
{{- range .Values.ingress.hosts }}
{{- range .paths | default (list dict) }}
{{- $paths = append $paths (.path | default "/") }}
{{- end }}
{{- end }}
{{- uniq $paths | join "," }}
{{- end }}

{{/* GKE's own controller serves the Ingress, and the user has not given the Service a BackendConfig. */}}
{{- define "weft.needsBackendConfig" -}}
{{- $class := get (.Values.ingress.annotations | default dict) "kubernetes.io/ingress.class" | default .Values.ingress.className | default "gce" }}
{{- $own := pick (.Values.service.annotations | default dict) "cloud.google.com/backend-config" "beta.cloud.google.com/backend-config" }}
{{- if and (eq .Values.loadBalancer.profile "gke") .Values.ingress.enabled (hasPrefix "gce" (toString $class)) (not $own) }}true{{ end }}
{{- end }}

{{/* Envoy counts each socket against limits of 1024 for the whole Service. Weft has limits of its own. */}}
{{- define "weft.envoyLimit" -}}1000000{{- end }}
