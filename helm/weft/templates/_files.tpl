{{/* The rooms' files. `--reuse-values` supplies no values for them after a release without them. */}}

{{- define "weft.filesEnabled" -}}
{{- if get (.Values.files | default dict) "enabled" }}true{{ end }}
{{- end }}

{{- define "weft.checkFiles" -}}
{{- if and (include "weft.filesEnabled" .) (include "weft.clustered" .) (not (or (include "weft.archived" .) .Values.extraEnvFrom)) }}
{{- fail "files.enabled: a cluster keeps files in its archive, not in Redis. Set archive.url or archive.existingSecret." }}
{{- end }}
{{- end }}
