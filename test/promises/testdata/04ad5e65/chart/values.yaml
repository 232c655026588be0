# The smallest installation: helm install allod CHART -n kube-system --wait --set podCIDR=10.64.0.0/16
# With these defaults the chart has the same objects as install.yaml, and creates no pool. Unknown values are refused.

# With false, another CNI plugin stays the pod network, and Allod serves only secondary networks and Services. It then
# installs no CNI configuration, and runs without the capabilities and permissions for tunnels and NAT.
# With auto, Allod is the pod network, but the chart refuses an upgrade that has merely left out an earlier false.
podNetwork: auto
# The IPv4 range of pods, such as 10.64.0.0/16. It becomes the pool default-v4, which can be widened later.
# `kubectl allod preflight` proposes a range.
podCIDR: ""
# The IPv6 range of pods, such as fd00:64::/104. It becomes the pool default-v6. Set both ranges for dual stack.
podCIDRv6: ""
# The name of the pool for podCIDR. To move the pods to another range, set a new name together with the new CIDR, and
# then retire the old pool.
podPool: default-v4
# The name of the pool for podCIDRv6.
podPoolv6: default-v6
# How pods reach other nodes: through VXLAN or IPIP, or with None through your own routes. VXLANCrossSubnet and
# IPIPCrossSubnet use the tunnel only between subnets. IPv6 uses VXLAN in place of IPIP.
tunnelMode: VXLAN
# WireGuard between nodes. On a running cluster, set Preferred before Required. Disabled turns it off. If empty, the
# chart does not change the setting.
encryption: ""
# Whether pods reach the outside with their node's IP address.
natOutgoing: true
# CIDRs of destinations that see the pod's own IP address in spite of natOutgoing. They need a route back to the pods.
natExcept: []
# CIDRs or names of interfaces that select each node's address for the tunnel. If empty, it is the first InternalIP.
underlay: []
# Installs the admission policy that keeps a VM's Services working through a live migration. With auto, it is
# installed if Allod is the pod network and the cluster has KubeVirt and MutatingAdmissionPolicies (Kubernetes 1.36).
# If you install KubeVirt after Allod, set true, or run helm upgrade afterwards.
vmEndpointsPolicy: auto

# Further pools: the spec of an IPPool for each name. Helm never deletes a pool.
#   more-pods: { cidr: 10.65.0.0/16 }
#   services: { cidr: 192.0.2.128/26, allowedUses: [LoadBalancer] }
#   vlan-7: { cidr: 10.0.0.0/24, ranges: [addresses: [10.0.0.10-10.0.0.80]], addressSpace: vlan-7, assignmentMode: Manual }
# If podCIDR is set, a further pool for pods also gets a gateway, tunnelMode and natOutgoing, unless it sets these
# fields or has assignmentMode: Manual. Use the name in podPool or podPoolv6 to change that pool.
#   default-v4: { blockSize: 24 }
pools: {}
# IP addresses that Allod does not assign: a list of CIDRs for each name.
#   routers: [10.64.0.0/28]
# For MAC reservations or an address space, write the spec of an IPReservation instead.
#   servers: { hosts: [{ name: db, mac: "02:00:00:00:10:21", addresses: [192.168.10.21] }] }
#   printers: { addressSpace: vlan-7, reservedCIDRs: [10.0.0.16/30] }
reservations: {}
# Further fields of the IPAMConfiguration, such as ipCooldownSeconds: 30.
configuration: {}

apiServer:
  # The API server's address, for a cluster without kube-proxy. If empty, Allod uses the Service "kubernetes".
  host: ""
  # The API server's port at that address.
  port: 6443
# The log level of all programs, such as debug. If empty, it is info.
logLevel: ""

global:
  # Replaces the registry in image.repository.
  imageRegistry: ""
image:
  # The image of all programs.
  repository: "allod.test/allod"
  # The tag of the image.
  tag: "v0.0.0-test"
  # A digest of the form sha256:…, which takes precedence over the tag.
  digest: ""
  # The imagePullPolicy. If empty, the default of Kubernetes applies.
  pullPolicy: ""
# Secrets for pulling the image, each like { name: my-secret }.
imagePullSecrets: []
# Labels for all objects and pods of the chart. Selectors and pools do not get them.
commonLabels: {}
# Further objects to install. An entry is an object, or a text that Helm renders as a template.
extraObjects: []

crds:
  # With false, Helm leaves the cluster's CRDs as they are. Helm never deletes them.
  enabled: true

# The DaemonSet allod-agent.
agent:
  # Environment variables, such as ALLOD_MTU: 1400. They take precedence over other values. A change restarts the agents.
  settings: {}
  # Your own CNI network configuration, as text: use --set-file. A change restarts the agents.
  networkConfig: ""
  # The directory where the nodes' container runtime looks for CNI plugins.
  cniBinDir: /opt/cni/bin
  # The directory where the nodes' container runtime looks for network configurations.
  cniConfDir: /etc/cni/net.d
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
  # The resources of the init container.
  installResources:
    requests:
      cpu: 10m
      memory: 32Mi
  # Your labels are added to the default.
  nodeSelector:
    kubernetes.io/os: linux
  # Your list replaces the default. The agent must also run on nodes that are not ready.
  tolerations:
    - operator: Exists
  affinity: {}
  priorityClassName: system-node-critical
  # If empty, a rolling update with maxUnavailable: 1%.
  updateStrategy: {}
  podLabels: {}
  podAnnotations: {}
  # Further volumes, for example for a container runtime's socket at an unusual path.
  extraVolumes: []
  # The mounts of these volumes in the agent's container.
  extraVolumeMounts: []
  dranet:
    # If true, the agents serve the profile webhook of DRANET on /var/run/dranet/webhook.sock.
    enabled: false

# The Deployment allod-gc. The Job that creates the pools is scheduled by the same rules.
collector:
  # Environment variables, such as ALLOD_API_RATE: 100. A change restarts the collector.
  settings: {}
  # The number of replicas. With monitoring on a cluster of one node, helm install and helm upgrade use 1.
  replicas: 2
  # These resources also apply to the Job allod-pools and to the pod of helm test.
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
  # Your labels are added to the default.
  nodeSelector:
    kubernetes.io/os: linux
  # Your list replaces the default. Keep these entries, because the nodes of a new cluster have such taints.
  tolerations:
    - effect: NoSchedule
      key: node-role.kubernetes.io/control-plane
      operator: Exists
    - effect: NoSchedule
      key: node.kubernetes.io/not-ready
      operator: Exists
    - effect: NoSchedule
      key: node.kubernetes.io/network-unavailable
      operator: Exists
    - effect: NoSchedule
      key: node.cloudprovider.kubernetes.io/uninitialized
      operator: Exists
    - effect: NoSchedule
      key: node.cluster.x-k8s.io/uninitialized
      operator: Exists
    - key: CriticalAddonsOnly
      operator: Exists
    - effect: NoSchedule
      key: node-role.kubernetes.io/master
      operator: Exists
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 30
  affinity: {}
  priorityClassName: system-cluster-critical
  # If empty, a rolling update that replaces one replica at a time.
  updateStrategy: {}
  podLabels: {}
  podAnnotations: {}

# The DaemonSet allod-network-policy, which enforces NetworkPolicies. The nodes need the kernel module nft_queue.
networkPolicy:
  # If false, Allod enforces no policy. If true, the policies that the cluster already has take effect at once.
  enabled: false
  # What happens while a node's enforcer restarts. With true, pods stay connected, and no policy applies. With false,
  # new connections of the pods that a policy selects are dropped.
  failOpen: true
  # Drops packets that a pod sends from an IP address that is not its own. Policies trust source addresses.
  sourceFilter: true
  # For pods that route, such as a VPN gateway: for each namespace, further CIDRs from which its pods may send.
  #   vpn: [10.8.0.0/24]
  allowedSources: {}
  # The directory of the container runtime's nri.sock, from which the enforcer learns of new pods before they start.
  # If empty, nothing is mounted, and a new pod's first connections can escape its policy.
  nriDir: /var/run/nri
  # Environment variables, such as ALLOD_LOG_LEVEL: debug. A change restarts the enforcers.
  settings: {}
  resources:
    requests:
      cpu: 50m
      memory: 96Mi
  # Your labels are added to the default. A node without an enforcer ignores all policies.
  nodeSelector:
    kubernetes.io/os: linux
  # Your list replaces the default.
  tolerations:
    - operator: Exists
  affinity: {}
  priorityClassName: system-node-critical
  # If empty, a rolling update with maxUnavailable: 10%. Nodes that cannot enforce count as unavailable.
  updateStrategy: {}
  podLabels: {}
  podAnnotations: {}

monitoring:
  # Adds a monitor, alerts and a dashboard, and serves metrics on the nodes' addresses. Needs the Prometheus operator.
  enabled: false
  # Whether Prometheus finds the pods through a PodMonitor or a ServiceMonitor.
  kind: PodMonitor
  # The scrape interval, such as 30s. If empty, the default of your Prometheus applies.
  interval: ""
  # Labels for the monitor and the PrometheusRule, if your Prometheus selects them by label.
  labels: {}
  # All alerts are on by default. Set the name of an alert to false to leave it out.
  alerts:
    AllodPoolExhausted: true
    AllodPoolAlmostExhausted: true
    AllodPoolFillingUp: true
    AllodRangeAlmostExhausted: true
    AllodPoolEditPending: true
    AllodPodsWaitForAddresses: true
    AllodServicesWaitForAddresses: true
    AllodPodsStartSlowly: true
    AllodNobodyCollects: true
    AllodCollectorStuck: true
    AllodCollectorFails: true
    AllodLeaksStay: true
    AllodNodeLeaks: true
    AllodNodeConditionFailed: true
    AllodReleasesGivenUp: true
    AllodReleasesWait: true
    AllodAddressConflict: true
    AllodDirectModeCredential: true
    AllodPeerPathBroken: true
    AllodNodesUnreachable: true
    AllodTrafficNotEncrypted: true
    AllodNetworkPoliciesNotEnforced: true
    AllodKernelFeatureMissing: true
    AllodNodeNetworkProblem: true
    AllodNodeNetworkDrifts: true

