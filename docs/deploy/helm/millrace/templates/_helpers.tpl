{{- define "millrace.selector" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The pods of the Job. They must not match the brokers' Services and disruption budget. */}}
{{- define "millrace.applySelector" -}}
app.kubernetes.io/name: millrace-apply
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

{{/*
The values as YAML, completed by the defaults that `helm upgrade --reuse-values` leaves out for a release of an older chart.
They equal those of values.yaml, except that such a release keeps the administrator's password where its scripts expect it.
With this chart's own values.yaml, which has valuesVersion, a missing value was removed with null: it then grants and adds nothing.
*/}}
{{- define "millrace.values" -}}
{{- mergeOverwrite (include "millrace.laterDefaults" . | fromYaml) (deepCopy .Values) | toYaml }}
{{- end }}

{{- define "millrace.laterDefaults" -}}
{{- $older := not .Values.valuesVersion -}}
security: {adminInBroker: {{ $older }}, certManager: {clientIssuer: {}, peerIssuer: {}}}
external: {type: "", host: "", firstNodePort: 0, annotations: {}, sourceRanges: [], trafficPolicy: Cluster, allowPlaintext: false}
autoReplace: {enabled: false, delaySeconds: 300}
migrate: false
rack: {nodeLabel: ""}
rollout: {waitSeconds: 1800}
networkPolicy: {enabled: false, clients: [{{ if $older }}{podSelector: {}}{{ end }}], monitoring: []}
metrics:
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  rules: {enabled: false, labels: {}}
  kafkaRules: {enabled: false, partitions: true, labels: {}}
http: {apis: false}
apply: {files: {}, envFrom: [], args: []}
storage: {wal: {size: "", className: ""}}
{{- if not $older }}
adminResources: {}
{{- else if not .Values.adminResources }}
adminResources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 512Mi}}
{{- end }}
topologySpread: {key: "{{ if $older }}topology.kubernetes.io/zone{{ end }}", whenUnsatisfiable: ScheduleAnyway}
serviceAccount: {create: false, name: ""}
{{- end }}

{{- define "millrace.account" -}}
{{ (.Values.serviceAccount).name | default .Release.Name }}
{{- end }}

{{- define "millrace.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels: {{- include "millrace.labels" . | nindent 2 }}
{{- end }}
