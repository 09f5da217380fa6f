{{/* The rooms' files. Unless `files.enabled` is set, they are on wherever they have a place. */}}

{{- define "weft.filesEnabled" -}}
{{- $enabled := get (.Values.files | default dict) "enabled" }}
{{- if kindIs "bool" $enabled }}
{{- if $enabled }}true{{ end }}
{{- else if or (not (include "weft.clustered" .)) (include "weft.archived" .) }}true{{ end }}
{{- end }}

{{- define "weft.checkFiles" -}}
{{- if and (include "weft.filesEnabled" .) (include "weft.clustered" .) (not (or (include "weft.archived" .) .Values.extraEnvFrom)) }}
{{- fail "files.enabled: a cluster keeps files in its archive, not in Redis. Set archive.url or archive.existingSecret." }}
{{- end }}
{{- end }}
