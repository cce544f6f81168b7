# docs/deploy/kubernetes.md has the procedures. RELEASE below is the name of the Helm release.

# The number of brokers. A cluster is created with three. Drain a broker before you lower this.
replicas: 3

# The ID that `millrace cluster id` prints. Empty for the first installation, and required for more than three replicas.
clusterId: ""

# A broker that starts on empty volumes is replaced automatically, once that is safe. It takes effect when clusterId is set.
autoReplace:
  enabled: false
  delaySeconds: 300 # how long the old volume must have been unreachable

# true migrates data whose feature level is too old for this version. All pods must stop first: see docs/upgrading.md.
migrate: false

image:
  repository: millrace
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

security:
  # true: TLS, SASL/SCRAM and ACLs for clients, and mTLS between brokers. Needs the Secrets RELEASE-node-N and RELEASE-admin.
  # false: plaintext. Needs the Secret RELEASE-peers. Do not change it for a running cluster.
  enabled: true
  # The Secrets of this many brokers are mounted if they exist, so that scaling restarts no pod. Changing it restarts all.
  maxReplicas: 9
  # The container `admin` has the administrator's password. true gives it to the broker's container too.
  adminInBroker: false
  # With both issuers, cert-manager issues the certificates, and RELEASE-admin needs only the key `password`.
  certManager:
    clientIssuer: {} # {name: kafka, kind: Issuer}; signs the listeners' certificates
    peerIssuer: {} # signs the inter-broker certificates; whoever it signs for can join the cluster

# A Service for each broker, for clients outside Kubernetes. {id} stands for the broker's ID.
external:
  type: "" # LoadBalancer or NodePort; needs a service account
  host: "" # the advertised name, such as kafka-{id}.example.com; by default the address of the load balancer or node
  firstNodePort: 0 # broker N gets this port plus N; 0 lets Kubernetes choose
  annotations: {} # {external-dns.alpha.kubernetes.io/hostname: "kafka-{id}.example.com"}
  sourceRanges: [] # the CIDRs that a load balancer admits
  trafficPolicy: Cluster # Local preserves the clients' addresses
  allowPlaintext: false # required without security.enabled

rack:
  nodeLabel: "" # topology.kubernetes.io/zone makes the node's zone the broker's rack; needs a service account

rollout:
  # How long a deleted pod keeps running while stopping it would cause downtime. 0 does not wait.
  waitSeconds: 1800

networkPolicy:
  enabled: false
  clients: [{podSelector: {}}] # NetworkPolicy peers that reach port 9092, and 9644 with http.apis; by default the namespace
  monitoring: [] # peers that reach port 9644

metrics:
  # With security.enabled, metrics need a login from the Secret RELEASE-metrics. true serves them to everyone.
  open: false
  # For the Prometheus Operator. The labels are those by which your Prometheus selects these objects.
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  rules: {enabled: false, labels: {}} # the alerts of docs/alerts.yml; needs serviceMonitor
  # Kafka's metric names and Strimzi's labels, for existing dashboards (docs/kafka-metrics.md); needs serviceMonitor.
  # partitions: false leaves out the series of each partition, such as log sizes and offsets.
  kafkaRules: {enabled: false, partitions: true, labels: {}}

http:
  # true serves the Schema Registry, the REST proxy and the console to other pods, on port 9644 of the Service RELEASE.
  # With security.enabled that port then has HTTPS, also for metrics. Without, every pod has full access.
  apis: false

# Broker configs under Kafka's names, such as `log.retention.hours: 72`. They appear in the pod's arguments, so the
# chart refuses every config of the type password: set its MILLRACE_ variable from a Secret in extraEnv.
config: {}

logLevel: warn

# A Job runs `millrace apply` after each installation and upgrade. docs/apply.md has an example.
apply:
  files: {} # the text of each file by its name: YAML files, and the schemas that they refer to
  envFrom: [] # the variables that secrets refer to: [{secretRef: {name: passwords}}]
  args: [] # [--prune, --allow-data-loss=old-orders]

# Kubernetes does not allow changing these after the installation.
storage:
  size: 100Gi
  className: "" # the default StorageClass
  # A second volume for the write-ahead log. Use it in a cloud; the node's own bandwidth limit covers both volumes.
  # docs/deploy/kubernetes-production.md shows how to add it to an existing release. It cannot be removed.
  wal:
    size: "" # 4Gi in a cloud
    className: "" # one that gives this size the data volume's bandwidth; by default the default StorageClass

resources:
  requests: {cpu: "1", memory: 1Gi}
  limits: {memory: 2Gi}
adminResources: # of the container `admin`, which copies renewed keys and runs your commands
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 512Mi}

# No two brokers share a value of this node label. Empty allows it, for a cluster with one node.
antiAffinityKey: kubernetes.io/hostname
# Brokers are spread evenly over the values of this node label. An empty key turns that off.
topologySpread: {key: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway} # or DoNotSchedule
nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {} # {azure.workload.identity/use: "true"}

# Environment variables of the broker, in Kubernetes' syntax. docs/object-stores.md has examples.
extraEnv: [] # [{name: AWS_CA_BUNDLE, value: /etc/store/ca.pem}]
extraEnvFrom: [] # [{secretRef: {name: store-keys}}]

# For a credentials file, a private CA, or the shared file system of a file:// bucket.
extraVolumes: [] # [{name: store, secret: {secretName: store}}]
extraVolumeMounts: [] # [{name: store, mountPath: /etc/store, readOnly: true}]

serviceAccount:
  create: false
  name: "" # RELEASE if it is created, otherwise the namespace's default account
  annotations: {} # such as eks.amazonaws.com/role-arn, iam.gke.io/gcp-service-account or azure.workload.identity/client-id; needs create

# Do not set or remove this. It tells these values from those that `--reuse-values` keeps from the chart 0.2.0.
valuesVersion: 2
