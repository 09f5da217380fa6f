{{- /*
Not a hook: before an install there is no service account, and after it `--wait` would wait for nodes that wait for
this. Not an init container: that would run again whenever a pod starts, wherever the URL points by then.
*/}}
{{- if include "weft.archiveInit" . }}
{{- $v := .Values }}
{{- $self := dict "root" . "component" "archive-init" "suffix" (printf "-init-%d" (int .Release.Revision)) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "weft.metadata" $self | nindent 2 }}
spec:
  template:
    metadata:
      labels:
        {{- include "weft.labels" (dict "root" . "component" "archive-init" "extra" $v.podLabels) | nindent 8 }}
      {{- with $v.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "weft.serviceAccountName" . | quote }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {{- toYaml $v.podSecurityContext | nindent 8 }}
      {{- with $v.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: init
          image: {{ include "weft.image" . | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args:
            - archive
            - init
          {{- with print (include "weft.archiveEnv" .) (include "weft.extraEnv" $v.extraEnv) | trim }}
          env:
            {{- . | nindent 12 }}
          {{- end }}
          {{- with include "weft.envFrom" . | trim }}
          envFrom:
            {{- . | nindent 12 }}
          {{- end }}
          securityContext:
            {{- toYaml $v.securityContext | nindent 12 }}
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          {{- with concat (fromYamlArray (include "weft.archiveMounts" .)) ($v.extraVolumeMounts | default list) }}
          volumeMounts:
            {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with concat (fromYamlArray (include "weft.archiveVolumes" .)) ($v.extraVolumes | default list) }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- if $v.networkPolicy.enabled }}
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
    - Egress
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    {{- with include "weft.archiveEgress" . | trim }}
    {{- . | nindent 4 }}
    {{- end }}
    {{- with $v.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end }}
