{{- include "millrace.check" . }}
{{- $v := include "millrace.values" . | fromYaml }}
{{- $secure := .Values.security.enabled }}
{{- $issued := $v.security.certManager.peerIssuer.name }}
{{- $placed := or $v.rack.nodeLabel $v.external.type }}
{{- $wal := $v.storage.wal.size }}
{{- $wait := int $v.rollout.waitSeconds }}
{{- $metricsLogin := and $secure (not .Values.metrics.open) }}
{{- $https := and $secure $v.http.apis }}
{{- $scheme := $https | ternary ", scheme: HTTPS" "" }}
{{- $scrape := dict "prometheus.io/scrape" "true" "prometheus.io/port" "9644" }}
{{- $defaults := dict "kubectl.kubernetes.io/default-container" "broker" }}
{{- if $https }}
{{- $_ := set $scrape "prometheus.io/scheme" "https" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-brokers
  replicas: {{ int .Values.replicas }}
  podManagementPolicy: Parallel # the first start needs three brokers at once
  updateStrategy: {type: RollingUpdate} # waits until the restarted pod is ready; the preStop hook checks the other brokers
  selector:
    matchLabels: {{- include "millrace.selector" . | nindent 6 }}
  # Nothing in the template depends on replicas, so scaling restarts no pod.
  template:
    metadata:
      labels: {{- include "millrace.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations: {{- merge (deepCopy .Values.podAnnotations) $scrape $defaults | toYaml | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: {{ add $wait 90 }}
      {{- if or (.Values.serviceAccount).create (.Values.serviceAccount).name }}
      serviceAccountName: {{ .Values.serviceAccount.name | default .Release.Name | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false # they would set MILLRACE_ variables, which the broker reads as flags and configs
      securityContext:
        runAsUser: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.antiAffinityKey }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ quote . }}
              labelSelector:
                matchLabels: {{- include "millrace.selector" $ | nindent 18 }}
      {{- end }}
      {{- with $v.topologySpread.key }}
      topologySpreadConstraints:
        - topologyKey: {{ quote . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $v.topologySpread.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{- include "millrace.selector" $ | nindent 14 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if or $secure $placed $wal }}
      initContainers:
        - {{- include "millrace.prepareContainer" . | nindent 10 }}
      {{- end }}
      containers:
        - name: broker
          {{- include "millrace.container" . | nindent 10 }}
          env:
            {{- include "millrace.podVariables" . | nindent 12 }}
            {{- if and $secure $v.security.adminInBroker }}
            - {name: MILLRACE_CLIENT_CONFIG, value: /etc/millrace/admin/client.properties} # for kubectl exec
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          args:
            - start
            - --node-id=$(ORDINAL)
            {{- with .Values.clusterId }}
            - --cluster-id={{ . }}
            {{- end }}
            - --data=/data/broker
            {{- if .Values.migrate }}
            - --migrate
            {{- end }}
            {{- if $wal }}
            - --wal-dir=/wal/broker
            {{- end }}
            {{- /* The brokers refuse it without a cluster id, which a new cluster does not have yet. */}}
            {{- if and $v.autoReplace.enabled .Values.clusterId }}
            - --override=broker.auto.replace.enable=true
            - --override=broker.auto.replace.delay.ms={{ mul $v.autoReplace.delaySeconds 1000 }}
            - --override=broker.auto.replace.mount.points=/data{{ if $wal }},/wal{{ end }}
            {{- end }}
            - --peer-listen=0.0.0.0:9192
            - --peer-advertise=$(POD).{{ include "millrace.domain" . }}:9192
            - --http=0.0.0.0:9644
            {{- if $https }}
            - --override=millrace.http.keystore.location=/etc/millrace/secure/node-$(ORDINAL)/server.pem
            {{- else if $v.http.apis }}
            - --http-apis=on
            {{- end }}
            - --log-level={{ .Values.logLevel }}
            {{- if $secure }}
            - --secure=/etc/millrace/secure
            # The files of the first three brokers have the same list. A broker exits if they were made for other names.
            - --override=controller.quorum.voters={{ include "millrace.peers" . }}
            {{- if $metricsLogin }}
            - --override=millrace.http.login.file=/etc/millrace/metrics/logins
            {{- else }}
            - --http-open
            {{- end }}
            {{- else }}
            - --peers={{ include "millrace.peers" . }}
            - --secret-file=/etc/millrace/peers/secret
            {{- if $placed }}
            - --config=/etc/millrace/pod/server.properties
            {{- end }}
            {{- if not $v.external.type }}
            - --listen=0.0.0.0:9092
            - --advertise=$(POD).{{ include "millrace.domain" . }}:9092
            {{- end }}
            {{- end }}
            {{- range $name, $value := .Values.config }}
            {{- /* toJson keeps large numbers out of exponent notation; Kubernetes reads $$ as $. */}}
            - {{ printf "--override=%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | replace "$" "$$" | quote }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: peers, containerPort: 9192}
            - {name: http, containerPort: 9644}
            {{- if $v.external.type }}
            - {name: external, containerPort: 9094}
            {{- end }}
          startupProbe: {httpGet: {path: /healthz, port: http{{ $scheme }}}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 30, terminationGracePeriodSeconds: 90}
          livenessProbe: {httpGet: {path: /healthz, port: http{{ $scheme }}}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 3, terminationGracePeriodSeconds: 90}
          readinessProbe: {httpGet: {path: /readyz, port: http{{ $scheme }}}, periodSeconds: 2, timeoutSeconds: 5}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- if $wait }}
          lifecycle:
            preStop:
              exec:
                command:
                  - /millrace
                  - pod
                  - await-stop
                  - --url={{ $https | ternary "https" "http" }}://127.0.0.1:9644/stopz
                  - --service={{ include "millrace.domain" . }}
                  - --limit={{ $wait }}s
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if $wal }}
            - {name: wal, mountPath: /wal}
            {{- end }}
            {{- if or $secure $placed }}
            - {name: own, mountPath: /etc/millrace/{{ $secure | ternary "secure" "pod" }}, readOnly: true}
            {{- end }}
            {{- if not $secure }}
            - {name: peers, mountPath: /etc/millrace/peers, readOnly: true}
            {{- else if $v.security.adminInBroker }}
            - {name: admin, mountPath: /etc/millrace/admin, readOnly: true}
            {{- end }}
            {{- if $metricsLogin }}
            - {name: metrics, mountPath: /etc/millrace/metrics, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- if $secure }}
        - {{- include "millrace.adminContainer" . | nindent 10 }}
        {{- end }}
      volumes: # mode 288 is 0440
        {{- if or $secure $placed $wal }}
        - {name: own, emptyDir: {medium: Memory}}
        {{- end }}
        {{- if $secure }}
        {{- range $name := include "millrace.keySecrets" . | fromJsonArray }}
        - {name: {{ $name }}, secret: {secretName: {{ $.Release.Name }}-{{ $name }}, defaultMode: 288, optional: {{ not (regexMatch "-[012]$" $name) }}}}
        {{- end }}
        {{- if $issued }}
        - {name: password, secret: {secretName: {{ .Release.Name }}-admin, defaultMode: 288}}
        - {name: admin, emptyDir: {medium: Memory}}
        {{- else }}
        - {name: admin, secret: {secretName: {{ .Release.Name }}-admin, defaultMode: 288}}
        {{- end }}
        {{- else }}
        - {name: peers, secret: {secretName: {{ .Release.Name }}-peers, defaultMode: 288}}
        {{- end }}
        {{- if $placed }}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- if $metricsLogin }}
        - {name: metrics, secret: {secretName: {{ .Release.Name }}-metrics, defaultMode: 288}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote .Values.storage.size }}}}
    {{- if $wal }}
    - metadata: {name: wal}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.storage.wal.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote $wal }}}}
    {{- end }}
