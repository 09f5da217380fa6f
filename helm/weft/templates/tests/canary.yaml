{{- /*
The test needs the signing secret. With a JWKS or a webhook only the application can issue tokens, so there is
no test.
*/}}
{{- $dev := include "weft.dev" . }}
{{- if or .Values.auth.existingSecret $dev }}
{{- $self := dict "root" . "component" "test" "suffix" "-canary" }}
{{- $client := printf "ws://%s.%s.svc:%d/" (include "weft.fullname" .) .Release.Namespace (int .Values.service.port) }}
{{- $pods := printf "ws://%s-gossip.%s.svc:8080/" (include "weft.fullname" .) .Release.Namespace }}
apiVersion: v1
kind: Pod
metadata:
  {{- include "weft.metadata" (merge (dict "annotations" (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation")) $self) | nindent 2 }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "weft.serviceAccountName" . | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: canary
      image: {{ include "weft.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - canary
        # Through the Service, as clients connect, and through each pod.
        - {{ $client | quote }}
        {{- if include "weft.clustered" . }}
        - {{ $pods | quote }}
        - --every-address
        {{- end }}
        - --timeout=30s
        {{- if $dev }}
        - --token
        - dev
        {{- else }}
        - --auth-jwt-secret-file
        - /etc/weft/auth/{{ .Values.auth.jwtSecretKey }}
        {{- with .Values.auth.testRole }}
        - {{ printf "--role=%s" . | quote }}
        {{- end }}
        {{- end }}
      env:
        - name: WEFT_CONFIG
          value: /etc/weft/config/weft.yaml
        {{- with include "weft.claimEnv" . | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- range .Values.extraEnv }}
        {{- if hasPrefix "WEFT_AUTH_" .name }}
        {{- /* The variable may name a token claim. */}}
        {{- include "weft.extraEnv" (list .) | trim | nindent 8 }}
        {{- end }}
        {{- end }}
      {{- with .Values.extraEnvFrom }}
      envFrom:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      resources:
        requests:
          cpu: 10m
          memory: 32Mi
      volumeMounts:
        - name: config
          mountPath: /etc/weft/config
          readOnly: true
        {{- if not $dev }}
        - name: auth
          mountPath: /etc/weft/auth
          readOnly: true
        {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  volumes:
    - name: config
      configMap:
        name: {{ include "weft.fullname" . | quote }}
    {{- if not $dev }}
    {{- include "weft.secretVolume" (dict "name" "auth" "secret" .Values.auth.existingSecret "keys" (dict "x" .Values.auth.jwtSecretKey)) | nindent 4 }}
    {{- end }}
{{- end }}
