apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "weft.metadata" (dict "root" . "component" "server") | nindent 2 }}
data:
  weft.yaml: |
    # From `settings`; the rest is in the pod's environment variables.
    {{- include "weft.settings" . | trim | nindent 4 }}
  {{- $rules := .Values.rules | default dict }}
  {{- if and (kindIs "string" $rules.content) (not (trim (toString $rules.content))) }}{{ fail "rules.content is empty; to have no rules, write {} in it or leave it out" }}{{ end }}
  {{- with $rules.content }}
  rules.yaml: {{ ternary . (toJson .) (kindIs "string" .) | toJson }}
  {{- end }}
  {{- with $rules.schema }}
  {{- if not $rules.content }}{{ fail "rules.schema has no effect without rules.content, which must have `schema: schema.json`" }}{{ end }}
  schema.json: {{ toJson . }}
  {{- end }}
