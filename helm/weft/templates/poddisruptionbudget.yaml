{{- if and .Values.podDisruptionBudget.enabled (include "weft.several" .) }}
{{- $self := dict "root" . "component" "server" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  maxUnavailable: {{ toJson .Values.podDisruptionBudget.maxUnavailable }}
  # An unhealthy pod must not block draining its machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "weft.selectorLabels" $self | nindent 6 }}
{{- end }}
