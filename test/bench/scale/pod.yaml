# A pod of a Deployment with a sidecar, as a kubelet reports it. The API server adds defaults, the token's volume and managedFields.
apiVersion: v1
kind: Pod
metadata:
  name: model
  namespace: shop
  generateName: checkout-7d4b9c6f5d-
  labels:
    app.kubernetes.io/name: checkout
    app.kubernetes.io/instance: checkout-production
    app.kubernetes.io/version: 1.42.0
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: checkout-3.7.1
    pod-template-hash: 7d4b9c6f5d
  annotations:
    checksum/config: 0b7e9d1c5a3f48e6b2d4c6a8e0f1a3b5c7d9e1f30b7e9d1c5a3f48e6b2d4c6a8
    kubectl.kubernetes.io/restartedAt: "2026-11-30T09:12:44Z"
    prometheus.io/scrape: "true"
    prometheus.io/port: "9090"
  ownerReferences:
  - { apiVersion: apps/v1, kind: ReplicaSet, name: checkout-7d4b9c6f5d, uid: 95f1c7a2-0d0b-4c1e-9b55-3f6a1c2d4e5f, controller: true, blockOwnerDeletion: true }
spec:
  securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
  topologySpreadConstraints:
  - { maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app.kubernetes.io/name: checkout } } }
  containers:
  - name: checkout
    image: registry.example/shop/checkout:1.42.0
    args: [--config=/etc/checkout/config.yaml, --log-format=json]
    ports: [{ name: http, containerPort: 8080 }, { name: metrics, containerPort: 9090 }]
    env:
    - { name: LOG_LEVEL, value: info }
    - { name: CART_URL, value: "http://cart.shop.svc.cluster.local:8080" }
    - { name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://collector.monitoring.svc.cluster.local:4317" }
    - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
    - { name: DATABASE_PASSWORD, valueFrom: { secretKeyRef: { name: checkout-database, key: password } } }
    resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 512Mi } }
    readinessProbe: { httpGet: { path: /readyz, port: http } }
    livenessProbe: { httpGet: { path: /healthz, port: http } }
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
    volumeMounts: [{ name: config, mountPath: /etc/checkout }, { name: scratch, mountPath: /tmp }]
  - name: logs
    image: registry.example/platform/log-shipper:3.1.4
    resources: { requests: { cpu: 10m, memory: 32Mi }, limits: { memory: 64Mi } }
    volumeMounts: [{ name: scratch, mountPath: /logs }]
  volumes: [{ name: config, configMap: { name: checkout } }, { name: scratch, emptyDir: {} }]
status:
  phase: Running
  qosClass: Burstable
  startTime: &started "2026-12-01T10:00:00Z"
  hostIP: 172.16.0.11
  hostIPs: [{ ip: 172.16.0.11 }]
  podIPs: [{ ip: 10.128.0.2 }]
  conditions:
  - { type: PodReadyToStartContainers, status: "True", lastTransitionTime: *started }
  - { type: Initialized, status: "True", lastTransitionTime: *started }
  - { type: Ready, status: "True", lastTransitionTime: *started }
  - { type: ContainersReady, status: "True", lastTransitionTime: *started }
  - { type: PodScheduled, status: "True", lastTransitionTime: *started }
  containerStatuses:
  - name: checkout
    ready: true
    started: true
    state: { running: { startedAt: *started } }
    image: registry.example/shop/checkout:1.42.0
    imageID: registry.example/shop/checkout@sha256:5a3f48e6b2d4c6a8e0f1a3b5c7d9e1f30b7e9d1c5a3f48e6b2d4c6a80b7e9d1c
    containerID: containerd://e0f1a3b5c7d9e1f30b7e9d1c5a3f48e6b2d4c6a80b7e9d1c5a3f48e6b2d4c6a8
  - name: logs
    ready: true
    started: true
    state: { running: { startedAt: *started } }
    image: registry.example/platform/log-shipper:3.1.4
    imageID: registry.example/platform/log-shipper@sha256:c7d9e1f30b7e9d1c5a3f48e6b2d4c6a80b7e9d1c5a3f48e6b2d4c6a8e0f1a3b5
    containerID: containerd://0b7e9d1c5a3f48e6b2d4c6a80b7e9d1c5a3f48e6b2d4c6a8e0f1a3b5c7d9e1f3
