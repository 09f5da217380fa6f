apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "weft.metadata" (dict "root" . "component" "server") | nindent 2 }}
data:
  weft.yaml: |
    # From `settings`; the rest is in the pod's environment variables.
    {{- include "weft.settings" . | trim | nindent 4 }}
