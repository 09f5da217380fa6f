{{/* A value as a string. toString would render a million as 1e+06. */}}
{{- define "weft.text" -}}
{{- if kindIs "float64" . }}{{ toJson . }}{{ else }}{{ toString . }}{{ end }}
{{- end }}

{{- define "weft.settings" -}}
{{- $idle := list }}
{{- if not (include "weft.clustered" .) }}{{ $idle = get (fromYaml (include "weft.settingsOnlyFor" .)) "cluster" }}{{ end }}
{{- if include "weft.archived" . }}{{ $idle = without $idle "start-timeout" }}{{ end }}
{{- range $name, $value := .Values.settings }}
{{- if has $name $idle }}
{{- else if kindIs "slice" $value }}
{{ $name }}:{{ if not $value }} []{{ end }}
{{- range $value }}
  - {{ include "weft.text" . | quote }}
{{- end }}
{{- else if not (kindIs "invalid" $value) }}
{{ $name }}: {{ include "weft.text" $value | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Host names accepted at the admin port: its Service's names and those in the settings. */}}
{{- define "weft.adminHosts" -}}
{{- $name := printf "%s-admin" (include "weft.fullname" .) }}
{{- $hosts := list $name }}
{{- range $end := list "" ".svc" ".svc.cluster.local" }}
{{- $hosts = append $hosts (printf "%s.%s%s" $name $.Release.Namespace $end) }}
{{- end }}
{{- $more := get (.Values.settings | default dict) "admin-known-hosts" }}
{{- if kindIs "slice" $more }}
{{- $hosts = concat $hosts $more }}
{{- else if $more }}
{{- $hosts = append $hosts $more }}
{{- end }}
{{- join "," $hosts }}
{{- end }}

{{/* The Secrets that Weft's pods use, for env, mounts and volumes. The files change when the Secrets do. */}}
{{- define "weft.secrets" -}}
{{- $v := .Values }}
{{- with $v.auth.existingSecret }}
- name: auth
  secret: {{ . | quote }}
  keys:
    WEFT_AUTH_JWT_SECRET_FILE: {{ $v.auth.jwtSecretKey | quote }}
{{- end }}
{{- if include "weft.clustered" . }}
{{- if include "weft.embeddedRedis" . }}
- name: redis
  secret: {{ include "weft.fullname" . }}-redis
  keys:
    WEFT_REDIS_URL_FILE: redis-url
{{- else if $v.redis.existingSecret }}
- name: redis
  secret: {{ $v.redis.existingSecret | quote }}
  keys:
    WEFT_REDIS_URL_FILE: {{ $v.redis.urlKey | quote }}
    {{- with $v.redis.caKey }}
    WEFT_REDIS_CA_FILE: {{ . | quote }}
    {{- end }}
    {{- with $v.redis.certKey }}
    WEFT_REDIS_CERT_FILE: {{ . | quote }}
    {{- end }}
    {{- with $v.redis.privateKeyKey }}
    WEFT_REDIS_KEY_FILE: {{ . | quote }}
    {{- end }}
{{- end }}
{{- with $v.gossip.existingSecret }}
- name: gossip
  secret: {{ . | quote }}
  keys:
    WEFT_GOSSIP_KEY_FILE: {{ $v.gossip.key | quote }}
{{- end }}
{{- end }}
{{- with $v.api.existingSecret }}
- name: api
  secret: {{ . | quote }}
  keys:
    WEFT_API_KEYS_FILE: {{ $v.api.key | quote }}
{{- end }}
{{- with $v.webhooks.existingSecret }}
- name: webhooks
  secret: {{ . | quote }}
  keys:
    WEFT_WEBHOOKS_FILE: {{ $v.webhooks.key | quote }}
{{- end }}
{{- end }}

{{- define "weft.secretVolume" -}}
- name: {{ .name }}
  secret:
    secretName: {{ .secret | quote }}
    defaultMode: 0440
    items:
      {{- range $_, $key := .keys }}
      - key: {{ $key | quote }}
        path: {{ $key | quote }}
      {{- end }}
{{- end }}

{{/* Token claims, for the server that checks tokens and the test that signs one. */}}
{{- define "weft.claimEnv" -}}
{{- with .Values.auth.issuer }}
- name: WEFT_AUTH_ISSUER
  value: {{ . | quote }}
{{- end }}
{{- with .Values.auth.audience }}
- name: WEFT_AUTH_AUDIENCE
  value: {{ . | quote }}
{{- end }}
{{- end }}

{{/* The environment variables through which the chart configures Weft. */}}
{{- define "weft.env" -}}
{{- $v := .Values }}
- name: WEFT_CONFIG
  value: /etc/weft/config/weft.yaml
- name: WEFT_LISTEN
  value: ":8080"
- name: WEFT_ADMIN_LISTEN
  value: ":9090"
- name: WEFT_ADMIN_KNOWN_HOSTS
  value: {{ include "weft.adminHosts" . | quote }}
- name: WEFT_DRAIN_TIMEOUT
  value: {{ int $v.drain.timeoutSeconds }}s
{{- with int $v.drain.rate }}
- name: WEFT_DRAIN_RATE
  value: {{ quote . }}
{{- end }}
- name: WEFT_SHUTDOWN_TIMEOUT
  value: {{ int $v.shutdownTimeoutSeconds }}s
{{- if include "weft.clustered" . }}
- name: WEFT_NODE_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: WEFT_GOSSIP_LISTEN
  value: ":7946"
- name: WEFT_GOSSIP_ADVERTISE
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
- name: WEFT_PEER_LISTEN
  value: ":7947"
- name: WEFT_PEER_ADVERTISE
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
- name: WEFT_JOIN
  value: {{ include "weft.fullname" . }}-gossip.{{ .Release.Namespace }}.svc:7946
{{- else }}
- name: WEFT_STORE
  value: file
- name: WEFT_DATA_DIR
  value: /data
{{- end }}
{{- range $secret := fromYamlArray (include "weft.secrets" .) }}
{{- range $variable, $key := $secret.keys }}
- name: {{ $variable }}
  value: /etc/weft/{{ $secret.name }}/{{ $key }}
{{- end }}
{{- end }}
{{- if ($v.rules | default dict).content }}
- name: WEFT_RULES_FILE
  value: /etc/weft/config/rules.yaml
{{- end }}
{{- with $v.auth.jwksUrl }}
- name: WEFT_AUTH_JWKS_URL
  value: {{ . | quote }}
{{- end }}
{{- with $v.auth.webhookUrl }}
- name: WEFT_AUTH_WEBHOOK_URL
  value: {{ . | quote }}
{{- end }}
{{- include "weft.claimEnv" . }}
- name: WEFT_FILES
  value: {{ include "weft.filesEnabled" . | default "false" | quote }}
{{- include "weft.archiveEnv" . }}
{{- $archive := fromYaml (include "weft.archive" .) }}
{{- with $archive.interval }}
- name: WEFT_ARCHIVE_INTERVAL
  value: {{ . | quote }}
{{- end }}
{{- with include "weft.historyRetention" . }}
- name: WEFT_HISTORY_RETENTION
  value: {{ . | quote }}
{{- end }}
{{- if and $archive.coldAfter (include "weft.clustered" .) }}
- name: WEFT_COLD_AFTER
  value: {{ $archive.coldAfter | quote }}
{{- end }}
{{- end }}

{{/* User-supplied variables. Values that YAML parses as numbers or booleans become strings. */}}
{{- define "weft.extraEnv" -}}
{{- range . }}
{{- $variable := deepCopy . }}
{{- if not (kindIs "invalid" .value) }}{{ $_ := set $variable "value" (include "weft.text" .value) }}{{ end }}
{{ list $variable | toYaml }}
{{- end }}
{{- end }}

{{- define "weft.podTemplate" -}}
{{- $v := .Values }}
{{- $secrets := fromYamlArray (include "weft.secrets" .) }}
{{- $self := dict "root" . "component" "server" }}
metadata:
  labels:
    {{- include "weft.labels" (dict "root" . "component" "server" "extra" $v.podLabels) | nindent 4 }}
  annotations:
    {{- /* The chart's checksum takes precedence: without it, pods would not restart when settings change. */}}
    {{- toYaml (merge (dict "checksum/settings" (include "weft.settings" . | sha256sum)) (deepCopy ($v.podAnnotations | default dict)) (fromYaml (include "weft.meshAnnotations" .))) | nindent 4 }}
spec:
  serviceAccountName: {{ include "weft.serviceAccountName" . | quote }}
  automountServiceAccountToken: false
  # Service link variables would look like settings.
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ include "weft.graceSeconds" . }}
  securityContext:
    {{- toYaml $v.podSecurityContext | nindent 4 }}
  {{- with $v.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $v.priorityClassName }}
  priorityClassName: {{ . | quote }}
  {{- end }}
  {{- $login := include "weft.redisPassword" . }}
  {{- if or $login $v.extraInitContainers }}
  initContainers:
    {{- if $login }}
    {{- include "weft.redisLogin" . | nindent 4 }}
    {{- end }}
    {{- with $v.extraInitContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  containers:
    - name: weft
      image: {{ include "weft.image" . | quote }}
      imagePullPolicy: {{ $v.image.pullPolicy }}
      args:
        - serve
        {{- range $v.extraArgs }}
        - {{ include "weft.text" . | quote }}
        {{- end }}
      env:
        {{- include "weft.env" . | trim | nindent 8 }}
        {{- with include "weft.extraEnv" $v.extraEnv | trim }}
        {{- . | nindent 8 }}
        {{- end }}
      {{- with include "weft.envFrom" . | trim }}
      envFrom:
        {{- . | nindent 8 }}
      {{- end }}
      ports:
        - name: client
          containerPort: 8080
        - name: admin
          containerPort: 9090
        {{- if include "weft.clustered" . }}
        - name: gossip
          containerPort: 7946
        - name: gossip-udp
          containerPort: 7946
          protocol: UDP
        - name: peer
          containerPort: 7947
        {{- end }}
      {{- with int (include "weft.preStopSeconds" .) }}
      lifecycle:
        preStop:
          sleep:
            seconds: {{ . }}
      {{- end }}
      # Not /readyz: a node that waits for its keys must go on running. Weft gives up on Redis by itself.
      startupProbe:
        httpGet:
          path: /livez
          port: admin
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: {{ div (add 1 (int (include "weft.startupSeconds" .))) 2 }}
      # 15 seconds, so that a brief Redis outage does not empty the Service.
      # With ?api, a cluster in which no node has keys stays in the Services, so that its API can be reached.
      readinessProbe:
        httpGet:
          path: /readyz?api
          port: admin
        periodSeconds: 5
        timeoutSeconds: 3
        failureThreshold: 3
      # Independent of Redis: a restart would not fix a Redis outage.
      livenessProbe:
        httpGet:
          path: /livez
          port: admin
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 3
      securityContext:
        {{- toYaml $v.securityContext | nindent 8 }}
      {{- with $v.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - name: config
          mountPath: /etc/weft/config
          readOnly: true
        {{- range $secrets }}
        - name: {{ .name }}
          mountPath: /etc/weft/{{ .name }}
          readOnly: true
        {{- end }}
        {{- if not (include "weft.clustered" .) }}
        - name: data
          mountPath: /data
        {{- end }}
        {{- with include "weft.archiveMounts" . | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with $v.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with $v.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    - name: config
      configMap:
        name: {{ include "weft.fullname" . | quote }}
    {{- range $secrets }}
    {{- if and $login (eq .name "redis") }}
    - name: redis
      emptyDir:
        medium: Memory
    {{- include "weft.redisPasswordVolume" $ | nindent 4 }}
    {{- else }}
    {{- include "weft.secretVolume" . | nindent 4 }}
    {{- end }}
    {{- end }}
    {{- if not (or (include "weft.clustered" .) (include "weft.persistent" .)) }}
    - name: data
      emptyDir: {}
    {{- end }}
    {{- with include "weft.archiveVolumes" . | trim }}
    {{- . | nindent 4 }}
    {{- end }}
    {{- with $v.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $v.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $v.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $v.affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $v.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- range . }}
    {{- $constraint := deepCopy . }}
    {{- if not .labelSelector }}
    {{- $_ := set $constraint "labelSelector" (dict "matchLabels" (fromYaml (include "weft.selectorLabels" $self))) }}
    {{- if and (include "weft.clustered" $) (not .matchLabelKeys) }}
    {{- /* Ignore old pods, which remain until the new ones are ready. */}}
    {{- $_ := set $constraint "matchLabelKeys" (list "pod-template-hash") }}
    {{- end }}
    {{- end }}
    {{- list $constraint | toYaml | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
