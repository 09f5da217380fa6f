{{- include "weft.check" . }}
{{- if include "weft.clustered" . }}
{{- $self := dict "root" . "component" "server" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ int .Values.replicaCount }}
  {{- end }}
  revisionHistoryLimit: 3
  # All new nodes start before any old one stops, so clients move once and end up evenly spread.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 100%
      maxUnavailable: 0
  minReadySeconds: 10
  progressDeadlineSeconds: {{ max 600 (add 300 (int (include "weft.startupSeconds" .))) }}
  selector:
    matchLabels:
      {{- include "weft.selectorLabels" $self | nindent 6 }}
  template:
    {{- include "weft.podTemplate" . | trim | nindent 4 }}
{{- end }}
