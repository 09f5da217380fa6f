{{- $isEnvoyGateway := .Capabilities.APIVersions.Has "gateway.envoyproxy.io/v1alpha1/BackendTrafficPolicy" }}
{{- /* A route takes only one policy. */}}
{{- $hasOwn := contains "BackendTrafficPolicy" (toJson .Values.extraObjects) }}
{{- $isWanted := ne (toString .Values.loadBalancer.trafficPolicy) "false" }}
{{- if and (eq .Values.loadBalancer.profile "envoy") .Values.httpRoute.enabled $isEnvoyGateway $isWanted (not $hasOwn) }}
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: BackendTrafficPolicy
metadata:
  {{- include "weft.metadata" (dict "root" . "component" "server") | nindent 2 }}
spec:
  targetRefs:
    - group: gateway.networking.k8s.io
      kind: HTTPRoute
      name: {{ include "weft.fullname" . | quote }}
  circuitBreaker:
    {{- range list "maxConnections" "maxPendingRequests" "maxParallelRequests" "maxParallelRetries" }}
    {{ . }}: {{ include "weft.envoyLimit" $ }}
    {{- end }}
  # A node that is overloaded or stopping answers 503, and another node takes the client.
  retry:
    numRetries: 5
    retryOn:
      triggers: [connect-failure, retriable-status-codes]
      httpStatusCodes: [503]
{{- end }}
