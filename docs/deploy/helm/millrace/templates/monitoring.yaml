{{- $v := include "millrace.values" . | fromYaml }}
{{- if $v.metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (include "millrace.labels" . | fromYaml) $v.metrics.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
      app.kubernetes.io/component: brokers
  endpoints:
    - port: http
      interval: {{ quote $v.metrics.serviceMonitor.interval }}
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance} # addresses change
        {{- if $v.metrics.kafkaRules.enabled }}
        {{- /* Strimzi's dashboards and alerts select and group by these labels. */}}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], regex: "(.+)-([0-9]+)", replacement: "${1}-kafka-${2}", targetLabel: kubernetes_pod_name}
        - {action: replace, replacement: {{ quote .Release.Name }}, targetLabel: strimzi_io_cluster}
        - {action: replace, replacement: {{ printf "%s-kafka" .Release.Name | quote }}, targetLabel: strimzi_io_name}
        - {action: replace, replacement: Kafka, targetLabel: strimzi_io_kind}
        {{- end }}
      {{- if and $v.metrics.kafkaRules.enabled $v.metrics.kafkaRules.partitions }}
      params: {partitions: ["true"]}
      {{- end }}
      {{- if and $v.security.enabled (not $v.metrics.open) }}
      basicAuth:
        username: {name: {{ .Release.Name }}-metrics, key: username}
        password: {name: {{ .Release.Name }}-metrics, key: password}
      {{- end }}
      {{- if and $v.security.enabled $v.http.apis }}
      scheme: https
      tlsConfig:
        serverName: {{ .Release.Name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ .Release.Name }}-{{ empty $v.security.certManager.peerIssuer.name | ternary "metrics" "server-0" }}, key: ca.crt}
      {{- end }}
{{- end }}
{{- /* The files are copies of those in docs/. Each metric gets a selector, so that the series of two releases do not mix. */}}
{{- $own := dict "namespace" .Release.Namespace "service" (printf "%s-brokers" .Release.Name) }}
{{- $selector := printf "namespace=%q,service=%q" $own.namespace $own.service }}
{{- range $set := list
  (dict "values" $v.metrics.rules "name" .Release.Name "file" "files/alerts.yml")
  (dict "values" $v.metrics.kafkaRules "name" (printf "%s-kafka-rules" .Release.Name) "file" "files/kafka-rules.yml") }}
{{- if $set.values.enabled }}
{{- $spec := $.Files.Get $set.file | fromYaml }}
{{- range $group := $spec.groups }}
{{- range .rules }}
{{- $braced := regexReplaceAll `\b(millrace[_:][\w:]+|up)\b(\{([^}]*)\})?` .expr (printf "${1}{%s,${3}}" $selector) }}
{{- $_ := set . "expr" (replace ",}" "}" $braced) }}
{{- if .alert }}
{{- $_ := set . "labels" (merge .labels $own) }}
{{- else }}
{{- /* irate() over a recorded counter is right only with one evaluation for each scrape. */}}
{{- $_ := set $group "interval" $v.metrics.serviceMonitor.interval }}
{{- end }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $set.name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "millrace.labels" $ | fromYaml) $set.values.labels | toYaml | nindent 4 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
