{{- if include "weft.embeddedRedis" . }}
{{- $self := dict "root" . "component" "redis" "suffix" "-redis" }}
{{- $redis := .Values.redis.embedded }}
# The URL alone: this Redis has no password.
apiVersion: v1
kind: Secret
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
type: Opaque
stringData:
  redis-url: redis://{{ include "weft.fullname" . }}-redis.{{ .Release.Namespace }}.svc:6379/0
---
apiVersion: v1
kind: Service
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  type: ClusterIP
  selector:
    {{- include "weft.selectorLabels" $self | nindent 4 }}
  ports:
    - name: redis
      port: 6379
      targetPort: redis
      appProtocol: redis
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  replicas: 1
  revisionHistoryLimit: 3
  serviceName: {{ include "weft.fullname" . }}-redis
  selector:
    matchLabels:
      {{- include "weft.selectorLabels" $self | nindent 6 }}
  template:
    metadata:
      # No version labels, so a chart upgrade does not restart Redis.
      labels:
        {{- toYaml (merge (fromYaml (include "weft.selectorLabels" $self)) (deepCopy (.Values.commonLabels | default dict))) | nindent 8 }}
    spec:
      serviceAccountName: {{ include "weft.serviceAccountName" . | quote }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      containers:
        - name: redis
          image: {{ $redis.image | quote }}
          # Bypass the official image's entrypoint script, which other images may lack.
          command:
            - redis-server
          args:
            - --port
            - "6379"
            - --protected-mode
            - "no"
            - --dir
            - /data
            - --appendonly
            - "yes"
            - --appendfsync
            - everysec
            - --maxmemory-policy
            - noeviction
          ports:
            - name: redis
              containerPort: 6379
          readinessProbe:
            tcpSocket:
              port: redis
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            tcpSocket:
              port: redis
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          {{- with $redis.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - name: data
              mountPath: /data
      {{- if not $redis.persistence.enabled }}
      volumes:
        - name: data
          emptyDir: {}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  {{- if $redis.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          {{- include "weft.selectorLabels" $self | nindent 10 }}
      spec:
        accessModes:
          - ReadWriteOnce
        {{- with $redis.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $redis.persistence.size | quote }}
  {{- end }}
{{- end }}
