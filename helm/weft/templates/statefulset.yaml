{{- if not (include "weft.clustered" .) }}
{{- $self := dict "root" . "component" "server" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  # Two nodes must never share the same files.
  replicas: 1
  revisionHistoryLimit: 3
  serviceName: {{ include "weft.fullname" . | quote }}
  selector:
    matchLabels:
      {{- include "weft.selectorLabels" $self | nindent 6 }}
  template:
    {{- include "weft.podTemplate" . | trim | nindent 4 }}
  {{- if include "weft.persistent" . }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          {{- include "weft.selectorLabels" $self | nindent 10 }}
      spec:
        accessModes:
          - ReadWriteOnce
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
  {{- end }}
{{- end }}
