{{/* Converts a quantity of CPU, such as 250m or 1.5, to millicores. */}}
{{- define "weft.millicores" -}}
{{- $text := toString . }}
{{- if hasSuffix "m" $text }}{{ int (trimSuffix "m" $text) }}{{ else }}{{ int (mulf (float64 $text) 1000) }}{{ end }}
{{- end }}

{{/*
The autoscaler's CPU target in millicores, or "" if it is a share of the request. A node with few users already exceeds
the default request, so a share of that would add nodes up to the maximum. One core, or a lower limit, takes its place.
A percentage above 100 was chosen with the small request in mind.
*/}}
{{- define "weft.absoluteCPUTarget" -}}
{{- $percent := int .Values.autoscaling.targetCPUUtilizationPercentage }}
{{- if and (eq (toString ((.Values.resources).requests).cpu) "100m") (le $percent 100) }}
{{- $limit := include "weft.millicores" (((.Values.resources).limits).cpu | default 1) }}
{{- div (mul $percent (min 1000 (int $limit))) 100 }}
{{- end }}
{{- end }}

{{/* An autoscaler's metric for the mean of the pods. Takes a list of name and target. */}}
{{- define "weft.podMetric" -}}
- type: Pods
  pods:
    metric:
      name: {{ first . }}
    target:
      type: AverageValue
      averageValue: {{ last . | quote }}
{{- end }}
