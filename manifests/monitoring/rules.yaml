# Without the Prometheus operator, use the spec as a rule file. docs/operations.md explains each alert.
#
# When a process ends, its series end. The next collector then exports the series of pools and nodes.
# So the expressions cover some minutes: otherwise each restart would end an alert.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: allod
  namespace: kube-system
  labels: { app.kubernetes.io/name: allod }
spec:
  groups:
  - name: allod-pools
    rules:
    - alert: AllodPoolExhausted
      expr: |
        max by (ippool) (max_over_time(ipam_ippool_available[5m])) == 0
          and min by (ippool) (min_over_time(ipam_ippool_allocatable[5m])) == 1
      for: 1m
      labels: { severity: warning }
      annotations:
        summary: 'No address is left in IP pool {{ $labels.ippool }}'
        description: 'Pods and Services get addresses from other eligible pools. If there are none, AllodPodsWaitForAddresses or AllodServicesWaitForAddresses fires too. Add a pool, or list the owners of the addresses: kubectl allod show --addresses'
    - alert: AllodPoolAlmostExhausted
      expr: |
        0 < max by (ippool) (
          max_over_time(ipam_ippool_available[5m]) / (max_over_time(ipam_ippool_size[5m]) - min_over_time(ipam_ippool_reserved[5m]))
        ) < 0.1
          and min by (ippool) (min_over_time(ipam_ippool_allocatable[5m])) == 1
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: '{{ $value | humanizePercentage }} of IP pool {{ $labels.ippool }} is left'
        description: 'Add a pool before it is exhausted.'
    - alert: AllodPodsWaitForAddresses
      expr: |
        sum by (result) (increase(ipam_assign_duration_seconds_count{result=~"exhausted|config"}[10m])) > 0
          or sum by (result) (
            increase(ipam_assign_duration_seconds_count{result="unavailable"}[10m]) > 3
              unless on (instance) increase(ipam_assign_duration_seconds_count{result="ok"}[10m]) > 0
          )
      for: 10m
      labels: { severity: critical }
      annotations:
        summary: 'Pods get no address ({{ $labels.result }})'
        description: 'exhausted: no address is left. config: pools, annotations or the network configuration must change. unavailable: on some node no pod starts, because its allod-agent does not reach the API server or lacks a permission. The events of the pods have the exact error.'
    - alert: AllodServicesWaitForAddresses
      expr: max by (result) (max_over_time(ipam_services{result!~"Assigned|Terminating"}[5m])) > 0
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: '{{ $value }} Services of type LoadBalancer lack an address that they ask for ({{ $labels.result }})'
        description: 'If no pool has allowedUses [LoadBalancer], add one. Otherwise kubectl allod check lists these Services, each with the cause and what would help.'
    - alert: AllodPodsStartSlowly
      expr: histogram_quantile(0.99, sum by (le) (rate(ipam_assign_duration_seconds_bucket[10m]))) > 5
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'One pod in a hundred waits {{ $value | humanizeDuration }} for its address'
        description: 'Look at ipam_cas_retries_total (many nodes write the same blocks) and at the latency of the API server.'
  - name: allod-collector
    rules:
    - alert: AllodNobodyCollects
      expr: absent(ipam_gc_leader == 1)
      for: 10m
      labels: { severity: critical }
      annotations:
        summary: 'No collector works, or Prometheus does not scrape it'
        description: 'New and changed pools hand out no addresses, and leaked addresses stay allocated. To find the cause: kubectl get pods -A -l app.kubernetes.io/component=gc'
    - alert: AllodCollectorStuck
      expr: sum(increase(ipam_gc_pass_duration_seconds_count[15m])) == 0 and max(max_over_time(ipam_gc_leader[15m])) == 1
      for: 10m
      labels: { severity: warning }
      annotations:
        summary: 'The collector completes no pass'
        description: 'The collector cannot read the cluster, or restarts again and again. The logs of its pods have the cause: kubectl get pods -A -l app.kubernetes.io/component=gc'
    - alert: AllodCollectorFails
      expr: sum by (op) (increase(ipam_gc_failures_total[30m])) > 5
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'The collector fails again and again: {{ $labels.op }}'
        description: 'The log of the collector has the cause: most often a missing permission or an unreadable object.'
    - alert: AllodLeaksStay
      expr: max(ipam_gc_oldest_leak_seconds) > 1800
      labels: { severity: warning }
      annotations:
        summary: 'An address without an owner should have been released {{ $value | humanizeDuration }} ago'
        description: 'kubectl allod check lists such addresses. kubectl allod who-has ADDRESS shows why an address is kept.'
    - alert: AllodNodeLeaks
      expr: sum by (node) (increase(ipam_allocations_gc_reclamations[1h])) > 20 and sum by (node) (ipam_blocks{node!="no_node"}) > 0
      for: 10m    # a deleted node keeps its blocks for another minute
      labels: { severity: warning }
      annotations:
        summary: 'Pods end on node {{ $labels.node }} without releasing their addresses'
        description: 'The collector has released these addresses, because no DEL did. If the node was out of service, this is normal. Otherwise look at the logs of its container runtime and of its allod-agent.'
  - name: allod-nodes
    rules:
    - alert: AllodReleasesGivenUp
      expr: max by (namespace, instance) (max_over_time(ipam_del_queue_dead_letters[5m])) > 0
      for: 10m
      labels: { severity: warning }
      annotations:
        summary: '{{ $value }} releases were given up on {{ $labels.instance }}'
        description: 'The log of its allod-agent has the cause. Remove the cause and restart the agent. The agent then repeats the releases.'
    - alert: AllodReleasesWait
      expr: max by (namespace, instance) (max_over_time(ipam_del_queue_oldest_seconds[5m])) > 600
      for: 5m
      labels: { severity: warning }
      annotations:
        summary: 'Releases wait for the API server on {{ $labels.instance }}'
        description: 'Check whether the node reaches the API server, and whether its allod-agent has the permission to write.'
    - alert: AllodAddressConflict
      expr: max by (namespace, instance) (max_over_time(ipam_address_conflicts[5m])) > 0
      labels: { severity: critical }
      annotations:
        summary: 'A pod on {{ $labels.instance }} uses an address that belongs to another owner'
        description: 'This happens after an old backup was restored. The log of its allod-agent names the pod. Delete this pod: its successor gets a new address.'
    - alert: AllodDirectModeCredential
      expr: max by (namespace, instance) (max_over_time(ipam_node_token_expiry_timestamp_seconds[5m])) - time() < 900    # 0: no credential exists
      for: 5m
      labels: { severity: warning }
      annotations:
        summary: 'The credential of direct mode on {{ $labels.instance }} expires, or is missing'
        description: 'Its allod-agent cannot renew the credential. The log of the agent has the cause. Without the credential, no pod of the node starts during an update of the agent.'
  - name: allod-network
    rules:
    - alert: AllodNodesUnreachable
      expr: max(max_over_time(ipam_tunnel_peers{result="unreachable"}[5m])) > 0    # one alert, though all nodes see the fault
      for: 15m
      labels: { severity: critical }
      annotations:
        summary: 'A node has no tunnel to {{ $value }} other nodes that have pod addresses'
        description: 'Pods of these nodes do not reach each other. To find the nodes and the cause: kubectl allod show tunnels'
    - alert: AllodTrafficNotEncrypted    # one alert, though one node without WireGuard affects all nodes
      expr: count(max by (namespace, instance) (max_over_time(ipam_tunnel_not_encrypted[5m])) > 0)
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: '{{ $value }} nodes prefer WireGuard, but send clear text to some other nodes'
        description: 'A node has no WireGuard, or a firewall drops its UDP port. To find the node and the cause: kubectl allod show tunnels'
    - alert: AllodKernelFeatureMissing
      expr: max by (namespace, instance) (max_over_time(ipam_tunnel_kernel_feature_missing[5m])) > 0
      for: 10m
      labels: { severity: critical }
      annotations:
        summary: 'The kernel of {{ $labels.instance }} lacks a feature that tunnels or NAT need'
        description: 'kubectl allod show tunnels names the feature. Load its module, or install a kernel that has it. The agent needs no restart.'
    - alert: AllodNodeNetworkProblem
      expr: |
        max by (namespace, instance) (max_over_time(ipam_tunnel_problems[5m]) - max_over_time(ipam_tunnel_kernel_feature_missing[5m])) > 0
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'The agent on {{ $labels.instance }} cannot build the whole network of its node'
        description: 'kubectl allod show tunnels says what is wrong and what to do. If it shows no problem, the log of the agent has the cause.'
    - alert: AllodNodeNetworkDrifts
      expr: sum by (namespace, instance, op) (increase(ipam_tunnel_drift_repaired_total[15m])) > 0
      for: 40m    # one or two repairs do not count, however many objects they had
      labels: { severity: warning }
      annotations:
        summary: 'Another program on {{ $labels.instance }} changes the network of Allod again and again: {{ $labels.op }}'
        description: 'Packets may be lost until each repair. The log of the agent names the objects. Tell NetworkManager, systemd-networkd or the firewall to leave them alone: docs/networking.md'
