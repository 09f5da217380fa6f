{{/*
The Deployment's replicas, or "" to leave them to an autoscaler.

A rollback applies a stored manifest again, so a manifest should have no count while an autoscaler is in charge. But
Kubernetes resets the field to 1 when Helm stops setting it. Where that would happen, the running count is repeated.
*/}}
{{- define "weft.replicas" -}}
{{- if not (include "weft.autoscaled" .) }}
{{- int .Values.replicaCount }}
{{- else }}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace (include "weft.fullname" .) }}
{{- $owner := include "weft.replicasOwner" . }}
{{- if eq $owner "helm" }}
{{- int .spec.replicas }}
{{- else if and (eq $owner "unknown") (not (hasKey (.metadata.annotations | default dict) (include "weft.replicasOmittedKey" $))) }}
{{- int .spec.replicas }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Who owns a live Deployment's replicas under server-side apply: "helm" or "other". It is "unknown" if Helm applies on the
client. Helm's manager has other names in other tools, such as Flux, so it is recognized by owning the selector.
*/}}
{{- define "weft.replicasOwner" -}}
{{- $owner := "unknown" }}
{{- $manager := "" }}
{{- range .metadata.managedFields }}
{{- $fields := dig "f:spec" dict (.fieldsV1 | default dict) }}
{{- if and (eq .operation "Apply") (hasKey $fields "f:selector") }}
{{- $manager = .manager }}
{{- $owner = hasKey $fields "f:replicas" | ternary "helm" "other" }}
{{- end }}
{{- end }}
{{- /* A rollback to an older revision can take a release back to client-side apply. */}}
{{- range .metadata.managedFields }}
{{- if and (eq .operation "Update") (eq .manager $manager) }}
{{- $owner = "unknown" }}
{{- end }}
{{- end }}
{{- $owner }}
{{- end }}

{{/* The annotation of a Deployment whose manifest has no count. A template cannot read Helm's stored manifests. */}}
{{- define "weft.replicasOmittedKey" -}}weft/replicas-omitted{{- end }}
