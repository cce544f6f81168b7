# Three brokers without TLS; the Helm chart (docs/deploy/kubernetes.md) also scales and secures the cluster.
# For clients inside the Kubernetes cluster. The image is not published; `make dist` writes it as an archive.
# Push it to your registry and change the image name below:
#   skopeo copy oci-archive:build/dist/millrace-0.9.0-linux-amd64-image.tar docker://registry.example/millrace:0.9.0
# Or import it on the nodes (`ctr -n k8s.io images import FILE`, `kind load image-archive FILE`) and keep the name.
# Then create the secret and the brokers:
#   kubectl create secret generic millrace-peers --from-literal=secret="$(head -c 32 /dev/urandom | base64)"
#   kubectl apply -f docs/deploy/kubernetes/millrace.yaml
# The bootstrap address is millrace:9092, or millrace.NAMESPACE:9092 from other namespaces.
# A pod's ordinal is its node ID, and its volume belongs to that ID permanently. A broker whose volume is deleted
# cannot rejoin until it is replaced (docs/recovering.md).
apiVersion: v1
kind: Service
metadata: {name: millrace, labels: {app: millrace}}
spec:
  selector: {app: millrace}
  ports: [{name: kafka, port: 9092}]
---
apiVersion: v1
kind: Service # DNS names for the pods, published before they are ready because the first start needs all three
metadata: {name: millrace-brokers, labels: {app: millrace}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: millrace}
  ports: [{name: kafka, port: 9092}, {name: peers, port: 9192}, {name: http, port: 9644}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget # keeps a quorum while Kubernetes nodes are drained
metadata: {name: millrace}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: millrace}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: millrace, labels: {app: millrace}}
spec:
  serviceName: millrace-brokers
  replicas: 3 # three or five, matching --peers; do not change it later
  podManagementPolicy: Parallel # the first start needs all brokers at once
  updateStrategy: {type: RollingUpdate} # waits for each pod to be ready, which means caught up
  selector: {matchLabels: {app: millrace}}
  template:
    metadata:
      labels: {app: millrace}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9644"}
    spec:
      terminationGracePeriodSeconds: 90
      securityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {labelSelector: {matchLabels: {app: millrace}}, topologyKey: kubernetes.io/hostname}
      containers:
        - name: broker
          image: millrace:0.9.0
          imagePullPolicy: IfNotPresent
          env:
            - {name: ORDINAL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          args:
            - start
            - --node-id=$(ORDINAL) # IDs start at 0
            # - --cluster-id=ID # once the cluster exists; see docs/identity.md
            - --peers=0@millrace-0.millrace-brokers:9192,1@millrace-1.millrace-brokers:9192,2@millrace-2.millrace-brokers:9192
            - --peer-listen=0.0.0.0:9192
            - --secret-file=/etc/millrace/secret
            - --data=/data/broker
            - --listen=0.0.0.0:9092
            - --advertise=$(POD).millrace-brokers.$(NAMESPACE).svc:9092
            - --http=0.0.0.0:9644
          ports: [{name: kafka, containerPort: 9092}, {name: peers, containerPort: 9192}, {name: http, containerPort: 9644}]
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 2, failureThreshold: 30}
          livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, failureThreshold: 3}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: peers, mountPath: /etc/millrace, readOnly: true}
      volumes:
        - {name: peers, secret: {secretName: millrace-peers}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Gi}}}
