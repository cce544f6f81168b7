{{/* Refuses values that contradict each other, or that would have no effect. */}}
{{- define "millrace.check" -}}
{{- $v := include "millrace.values" . | fromYaml }}
{{- if and (gt (int $v.replicas) 3) (not $v.clusterId) }}
{{- fail "more than three replicas need clusterId: install three, then set it to the output of `millrace cluster id`" }}
{{- end }}
{{- if and $v.security.enabled (gt (int $v.replicas) (int $v.security.maxReplicas)) }}
{{- fail "replicas exceeds security.maxReplicas: raise that first, which restarts the pods" }}
{{- end }}
{{- if and (has $v.image.tag (list "0.1.0" "0.2.0")) (ne $v.image.tag .Chart.AppVersion) }}
{{- fail "this chart runs commands that the image of image.tag lacks: set image.tag to the chart's version, or to an empty string" }}
{{- end }}

{{- $client := $v.security.certManager.clientIssuer }}
{{- $peer := $v.security.certManager.peerIssuer }}
{{- if or $client $peer }}
{{- if not (and $client.name $peer.name $v.security.enabled) }}
{{- fail "security.certManager needs the names of clientIssuer and peerIssuer, and security.enabled" }}
{{- end }}
{{- if and (eq $client.name $peer.name) (eq ($client.kind | default "Issuer") ($peer.kind | default "Issuer")) }}
{{- fail "security.certManager needs two different issuers: a certificate from peerIssuer lets its holder join the cluster" }}
{{- end }}
{{- if and $v.external.type (not $v.external.host) }}
{{- fail "security.certManager needs external.host, the name for the certificates" }}
{{- end }}
{{- end }}

{{- with $v.external }}
{{- if and (not .type) (or .host .firstNodePort .annotations .sourceRanges (ne .trafficPolicy "Cluster")) }}
{{- fail "the values of external need external.type" }}
{{- end }}
{{- if and .type (not $v.security.enabled) (not .allowPlaintext) }}
{{- fail "without security.enabled, everyone who reaches the external Services has full access: confirm with external.allowPlaintext" }}
{{- end }}
{{- if and (eq .type "LoadBalancer") .host (not (contains "{id}" .host)) }}
{{- fail "external.host needs {id}: each broker has its own load balancer" }}
{{- end }}
{{- if and (eq .type "NodePort") .sourceRanges }}
{{- fail "external.sourceRanges apply only to a LoadBalancer" }}
{{- end }}
{{- end }}

{{- if and (or $v.rack.nodeLabel $v.external.type) (not (or $v.serviceAccount.create $v.serviceAccount.name)) }}
{{- fail "rack.nodeLabel and external.type need serviceAccount.create or serviceAccount.name: the pod reads its node and its Service" }}
{{- end }}
{{- range $name, $_ := $v.podLabels }}
{{- if hasKey (include "millrace.selector" $ | fromYaml) $name }}
{{- fail (printf "podLabels must not set %s: the chart selects its pods by it" $name) }}
{{- end }}
{{- end }}
{{- /* Without the label, the broker would use the node's managed identity. */}}
{{- $azureAccount := hasKey ($v.serviceAccount.annotations | default dict) "azure.workload.identity/client-id" }}
{{- $azureLabel := hasKey ($v.podLabels | default dict) "azure.workload.identity/use" }}
{{- if and $azureAccount (not $azureLabel) (contains "az://" (toJson $v.config)) }}
{{- fail "the annotation azure.workload.identity/client-id needs podLabels: {azure.workload.identity/use: \"true\"}" }}
{{- end }}
{{- range $name, $_ := $v.config }}
{{- include "millrace.checkSecret" (dict "name" $name "value" (get $v.config $name)) }}
{{- if and $v.rack.nodeLabel (eq $name "broker.rack") }}
{{- fail "config sets broker.rack, which rack.nodeLabel sets too" }}
{{- end }}
{{- if and $v.external.type (has $name (list "listeners" "advertised.listeners" "listener.security.protocol.map")) }}
{{- fail (printf "config sets %s, which external.type sets too" $name) }}
{{- end }}
{{- if hasPrefix "broker.auto.replace." $name }}
{{- fail (printf "config sets %s: use autoReplace" $name) }}
{{- end }}
{{- if and $v.storage.wal.size (eq $name "wal.dir") }}
{{- fail "config sets wal.dir, which storage.wal.size sets too" }}
{{- end }}
{{- end }}
{{- if and (not $v.security.enabled) (or $v.rack.nodeLabel $v.external.type) }}
{{- range $v.extraEnv }}
{{- if eq .name "MILLRACE_CONFIG" }}
{{- fail "extraEnv sets MILLRACE_CONFIG, which rack.nodeLabel and external.type replace: use config" }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $v.storage.wal.className (not $v.storage.wal.size) }}
{{- fail "storage.wal.className needs storage.wal.size" }}
{{- end }}
{{- if and $v.metrics.rules.enabled (not $v.metrics.serviceMonitor.enabled) }}
{{- fail "metrics.rules needs metrics.serviceMonitor, whose labels the alerts select" }}
{{- end }}
{{- if and $v.metrics.kafkaRules.enabled (not $v.metrics.serviceMonitor.enabled) }}
{{- fail "metrics.kafkaRules needs metrics.serviceMonitor, whose labels the rules select" }}
{{- end }}
{{- end }}

{{/* The names of all password-typed configs, with any prefix. A test of node/config compares it with their types. */}}
{{- define "millrace.secretNames" -}}
\.(password|passphrase|secret|secret\.key|token|jaas\.config|keystore\.key|certificate\.chain|truststore\.certificates)$
{{- end }}

{{/*
Returns the part of a URL that has a credential, or nothing: a user, a password with or without a slash, or a signature,
token or key in the query. An Azure location has its container in the user's place, and kms-key is a key's name.
*/}}
{{- define "millrace.urlCredential" -}}
{{- $url := lower . | replace "%40" "@" | replace "%3a" ":" | replace "%2f" "/" }}
{{- $url = regexReplaceAll `\$\{[^}]+:[^}]+\}|(abfs|wasb)s?://[a-z0-9-]+@|kms-key=` $url "" }}
{{- $url = regexReplaceAll `(https?://[^/?#@:\s]*):\d+/` $url "${1}/" }}
{{- regexFind `://[^/?#@\s]+@|://[^/?#@:\s[]*:[^?#@\s]+@` $url }}
{{- regexFind `://\S*[?&][\w.-]*(sig|signature|token|secret|password|credentials?|key)=[^&]` $url }}
{{- end }}

{{/* Refuses a secret in config, which becomes the pod's arguments. A reference to a config provider is no secret. */}}
{{- define "millrace.checkSecret" -}}
{{- $name := .name | trim | lower }}
{{- $value := kindIs "invalid" .value | ternary "" (toString .value) | trim }}
{{- $literal := regexReplaceAll `^\$\{[^}]+:[^}]+\}$` $value "" }}
{{- if hasSuffix ".jaas.config" $name }}
{{- $literal = regexReplaceAll `=\s*"\$\{[^}"]+:[^}"]+\}"` $literal "" | regexFind "=" }}
{{- end }}
{{- if or (include "millrace.urlCredential" $value) (and $literal (regexMatch (include "millrace.secretNames" .) $name)) }}
{{- $variable := $name | replace "_" "__" | replace "-" "___" | replace "." "_" | upper }}
{{- fail (printf "config would show %s in the pod's arguments: set MILLRACE_%s from a Secret in extraEnv" .name $variable) }}
{{- end }}
{{- end }}
