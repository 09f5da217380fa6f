{{- if .Values.networkPolicy.enabled }}
{{- $self := dict "root" . "component" "server" }}
{{- $p := .Values.networkPolicy }}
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
  ingress:
    # Clients.
    - ports:
        - port: 8080
          protocol: TCP
      {{- with $p.clientFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        - podSelector: # the pod of `helm test`
            matchLabels:
              {{- include "weft.selectorLabels" (dict "root" $ "component" "test") | nindent 14 }}
      {{- end }}
    {{- if include "weft.clustered" . }}
    # Node-to-node traffic.
    - ports:
        {{- include "weft.nodePorts" . | trim | nindent 8 }}
      from:
        - podSelector:
            matchLabels:
              {{- include "weft.selectorLabels" $self | nindent 14 }}
    {{- end }}
    {{- with $p.adminFrom }}
    # Scrapers and people.
    - ports:
        - port: 9090
          protocol: TCP
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
  egress:
    # DNS. A node-local cache is not a pod, so there is no `to`.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    {{- if include "weft.clustered" . }}
    - ports:
        {{- include "weft.nodePorts" . | trim | nindent 8 }}
      to:
        - podSelector:
            matchLabels:
              {{- include "weft.selectorLabels" $self | nindent 14 }}
    # Redis.
    - ports:
        - port: 6379
          protocol: TCP
      {{- if include "weft.embeddedRedis" . }}
      to:
        - podSelector:
            matchLabels:
              {{- include "weft.selectorLabels" (dict "root" . "component" "redis") | nindent 14 }}
      {{- else if $p.redisTo }}
      to:
        {{- toYaml $p.redisTo | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with .Values.auth.jwksUrl | default .Values.auth.webhookUrl }}
    # The authorizer.
    - ports:
        - port: {{ include "weft.urlPort" . }}
          protocol: TCP
    {{- end }}
    {{- $outside := include "weft.setOutside" (dict "root" . "settings" (list "webhook-url" "webhooks-file" "auth-jwks-url" "auth-webhook-url")) }}
    {{- if or .Values.webhooks.existingSecret $outside }}
    # Webhook endpoints, and an authorizer whose URL is in a Secret.
    - ports:
        - port: 443
          protocol: TCP
    {{- end }}
    {{- with include "weft.archiveEgress" . | trim }}
    # The archive.
    {{- . | nindent 4 }}
    {{- end }}
    {{- with $p.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{- define "weft.nodePorts" -}}
{{- range list 7946 7947 }}
- port: {{ . }}
  protocol: TCP
- port: {{ . }}
  protocol: UDP
{{- end }}
{{- end }}

{{- define "weft.urlPort" -}}
{{- $host := (urlParse .).host }}
{{- $port := regexFind ":[0-9]+$" $host | trimPrefix ":" }}
{{- $port | default (ternary "80" "443" (hasPrefix "http:" .)) }}
{{- end }}
