{{- if include "weft.embeddedRedis" . }}
{{- $self := dict "root" . "component" "redis" "suffix" "-redis" }}
{{- $redis := .Values.redis.embedded }}
{{- $password := include "weft.redisPassword" . }}
# The URL, without a password.
apiVersion: v1
kind: Secret
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
type: Opaque
stringData:
  redis-url: redis://{{ include "weft.redisAddress" . }}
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
            {{- if $password }}
            # The password goes through standard input, because arguments show in a process list.
            - sh
            - -ec
            - |
              {{- include "weft.readRedisPassword" . | nindent 14 }}
              quoted=$(echo "$hex" | sed 's/ /\\x/g')
              exec "$0" "$@" - <<END
              requirepass "$quoted"
              END
            {{- end }}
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
            {{- if $password }}
            - name: redis-password
              mountPath: /etc/weft/redis-password
              readOnly: true
            {{- end }}
      {{- if or $password (not $redis.persistence.enabled) }}
      volumes:
        {{- if not $redis.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- if $password }}
        {{- include "weft.redisPasswordVolume" . | nindent 8 }}
        {{- end }}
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
{{- if include "weft.redisRestricted" . }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "weft.selectorLabels" $self | nindent 6 }}
  policyTypes:
    - Ingress
    {{- /* Only on request, because the sidecar of a service mesh must reach its control plane. */}}
    {{- if .Values.networkPolicy.enabled }}
    - Egress
    {{- end }}
  ingress:
    # Neither the archive's Job nor the pod of `helm test` uses Redis.
    - ports:
        - port: 6379
          protocol: TCP
      from:
        - podSelector:
            matchLabels:
              {{- include "weft.selectorLabels" (dict "root" . "component" "server") | nindent 14 }}
        {{- with ($redis.networkPolicy).extraFrom }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
