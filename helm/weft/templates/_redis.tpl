{{/* The embedded Redis's protection. Its values may be missing, as after `helm upgrade --reuse-values`. */}}

{{- define "weft.redisRestricted" -}}
{{- if or .Values.networkPolicy.enabled (ne (toString (.Values.redis.embedded.networkPolicy).enabled) "false") }}true{{ end }}
{{- end }}

{{/* The password's key in its Secret, or "" if there is no password. */}}
{{- define "weft.redisPassword" -}}
{{- if and (include "weft.embeddedRedis" .) .Values.redis.embedded.existingSecret }}
{{- .Values.redis.embedded.passwordKey | default "redis-password" }}
{{- end }}
{{- end }}

{{- define "weft.redisPasswordVolume" -}}
{{- include "weft.secretVolume" (dict "name" "redis-password" "secret" .Values.redis.embedded.existingSecret "keys" (dict "x" (include "weft.redisPassword" .))) }}
{{- end }}

{{/* Shell commands that set hex to the password's bytes, as in " 61 62", so that any password can be quoted. */}}
{{- define "weft.readRedisPassword" -}}
hex=$(tr -d '\r\n' </etc/weft/redis-password/{{ include "weft.redisPassword" . }} | od -An -v -tx1 | tr -d '\n')
[ -n "$hex" ] || { echo "redis.embedded.existingSecret: the password is empty" >&2; exit 1; }
{{- end }}

{{/* A node's init container, which writes the URL with the password to a volume in memory. */}}
{{- define "weft.redisLogin" -}}
- name: redis-login
  image: {{ .Values.redis.embedded.image | quote }}
  command:
    - sh
    - -ec
    - |
      {{- include "weft.readRedisPassword" . | nindent 6 }}
      echo "redis://:$(echo "$hex" | sed 's/ /%/g')@{{ include "weft.redisAddress" . }}" >/etc/weft/redis/redis-url
  securityContext:
    {{- toYaml .Values.securityContext | nindent 4 }}
  {{- with .Values.resources }}
  resources:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  volumeMounts:
    - name: redis-password
      mountPath: /etc/weft/redis-password
      readOnly: true
    - name: redis
      mountPath: /etc/weft/redis
{{- end }}

{{- define "weft.redisAddress" -}}
{{ include "weft.fullname" . }}-redis.{{ .Release.Namespace }}.svc:6379/0
{{- end }}
