{{- if include "weft.needsBackendConfig" . }}
apiVersion: cloud.google.com/v1
kind: BackendConfig
metadata:
  {{- include "weft.metadata" (dict "root" . "component" "server" "suffix" "-gke") | nindent 2 }}
spec:
  # GKE ignores a readiness probe on the admin port. It would ask for "/" instead, which answers 426.
  healthCheck:
    type: HTTP
    port: 8080
    requestPath: /readyz
  # The published client has its token in the URL.
  logging:
    enable: false
  timeoutSec: 86400
  connectionDraining:
    drainingTimeoutSec: {{ include "weft.deregistrationSeconds" . }}
{{- end }}
