{{- define "millrace.selector" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "millrace.labels" -}}
{{ include "millrace.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "millrace.domain" -}}
{{ .Release.Name }}-brokers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The three brokers that create the cluster. Further ones join through them, so the list never changes. */}}
{{- define "millrace.peers" -}}
{{- range $id := until 3 -}}
{{ if $id }},{{ end }}{{ $id }}@{{ $.Release.Name }}-{{ $id }}.{{ include "millrace.domain" $ }}:9192
{{- end }}
{{- end }}

{{- define "millrace.check" -}}
{{- if and (gt (int .Values.replicas) 3) (not .Values.clusterId) }}
{{- fail "more than three replicas need clusterId: install three, then set it to the output of `millrace cluster id`" }}
{{- end }}
{{- if and .Values.security.enabled (gt (int .Values.replicas) (int .Values.security.maxReplicas)) }}
{{- fail "replicas exceeds security.maxReplicas: raise that first, which restarts the pods" }}
{{- end }}
{{- end }}
