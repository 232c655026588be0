# With these defaults the chart has the same objects as install.yaml. Unknown values are refused.

image:
  repository: "allod.test/allod"
  tag: "v0.0.0-test"
  # sha256:…; it wins over the tag.
  digest: ""
  # Always, IfNotPresent or Never. Empty: the default of Kubernetes.
  pullPolicy: ""
# Entries like { name: my-secret }.
imagePullSecrets: []

crds:
  # With false, Helm leaves the cluster's CRDs as they are. Helm never deletes them.
  enabled: true

agent:
  # Environment variables, such as ALLOD_FAMILIES: IPv4,IPv6. A change restarts the agents.
  settings: {}
  # Your own CNI network configuration, as text. A change restarts the agents.
  networkConfig: ""
  # The folders where the nodes' runtime looks for CNI plugins and network configurations.
  cniBinDir: /opt/cni/bin
  cniConfDir: /etc/cni/net.d
  resources: {"requests":{"cpu":"50m","memory":"64Mi"}}
  # For the init container.
  installResources: {"requests":{"cpu":"10m","memory":"32Mi"}}
  nodeSelector: {"kubernetes.io/os":"linux"}
  tolerations: [{"operator":"Exists"}]
  podLabels: {}
  podAnnotations: {}
  # For example for the folder of a container runtime's socket at an unusual path.
  extraVolumes: []
  extraVolumeMounts: []

collector:
  # Environment variables, such as ALLOD_API_RATE: 100. A change restarts the collector.
  settings: {}
  # Two replicas cannot share a node.
  replicas: 2
  resources: {"requests":{"cpu":"50m","memory":"128Mi"}}
  nodeSelector: {"kubernetes.io/os":"linux"}
  # Your list replaces this one. Keep the last two entries: a new cluster's nodes have these taints.
  tolerations: [{"effect":"NoSchedule","key":"node-role.kubernetes.io/control-plane","operator":"Exists"},{"effect":"NoSchedule","key":"node.kubernetes.io/not-ready","operator":"Exists"},{"effect":"NoSchedule","key":"node.kubernetes.io/network-unavailable","operator":"Exists"}]
  podLabels: {}
  podAnnotations: {}

monitoring:
  # Adds a PodMonitor, alerts and a dashboard, and serves metrics on the nodes' addresses. Needs the Prometheus operator.
  enabled: false
  # For the PodMonitor and the PrometheusRule, if your Prometheus selects them by label.
  labels: {}

