# Without the Prometheus operator, use the spec as a rule file. docs/alerts.md is generated from this file, and
# also has the comment above each rule.
# The chart of a release that names its repository has the runbooks as full URLs.
#
# Calico exports metrics with the same names, so each rule selects the jobs whose name contains "allod".
#
# The expressions look back a few minutes, so that an alert keeps firing while an agent or the collector restarts.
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
    # See [a pool is full](docs/troubleshooting.md#ip-exhaustion-a-pool-is-full).
    - alert: AllodPoolExhausted
      expr: |
        max by (ippool) (max_over_time(ipam_ippool_available{job=~".*allod.*"}[5m])) == 0
        and min by (ippool) (min_over_time(ipam_ippool_allocatable{job=~".*allod.*"}[5m])) == 1
      for: 1m
      labels: { severity: warning }
      annotations:
        summary: 'IP pool {{ $labels.ippool }} is full'
        description: 'Pods and Services get IP addresses from other eligible pools, if there are any. Add a pool, or see who uses this one: kubectl allod show addresses --pool {{ $labels.ippool }}'
        runbook_url: docs/alerts.md#allodpoolexhausted
    # The alert fires below 10%. See [add a pool](docs/pools.md#add-a-pool).
    - alert: AllodPoolAlmostExhausted
      expr: |
        0 < max by (ippool) (
          max_over_time(ipam_ippool_available{job=~".*allod.*"}[5m])
            / (max_over_time(ipam_ippool_size{job=~".*allod.*"}[5m]) - min_over_time(ipam_ippool_reserved{job=~".*allod.*"}[5m]))
        ) < 0.1
        and min by (ippool) (min_over_time(ipam_ippool_allocatable{job=~".*allod.*"}[5m])) == 1
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'Only {{ $value | humanizePercentage }} of IP pool {{ $labels.ippool }} is free'
        description: 'Add a pool before this one is full. To see who uses it: kubectl allod show addresses --pool {{ $labels.ippool }}'
        runbook_url: docs/alerts.md#allodpoolalmostexhausted
    # The alert fires only while less than 40% of the pool is free. The forecast needs five hours of history, because a new
    # pool always fills quickly at first.
    - alert: AllodPoolFillingUp
      expr: |
        0 < max by (ippool) (
          max_over_time(ipam_ippool_available{job=~".*allod.*"}[5m])
            / (max_over_time(ipam_ippool_size{job=~".*allod.*"}[5m]) - min_over_time(ipam_ippool_reserved{job=~".*allod.*"}[5m]))
        ) < 0.4
        and predict_linear((max by (ippool) (ipam_ippool_available{job=~".*allod.*"}))[6h:5m], 24 * 3600) < 0
        and count_over_time((max by (ippool) (ipam_ippool_available{job=~".*allod.*"}))[6h:5m]) > 60
        and min by (ippool) (min_over_time(ipam_ippool_allocatable{job=~".*allod.*"}[5m])) == 1
      for: 1h
      labels: { severity: warning }
      annotations:
        summary: 'IP pool {{ $labels.ippool }} will be full within a day'
        description: '{{ $value | humanizePercentage }} of the pool is free, and at the rate of the last six hours that lasts less than 24 hours. Add a pool, or see who uses it: kubectl allod show addresses --pool {{ $labels.ippool }}'
        runbook_url: docs/alerts.md#allodpoolfillingup
    # The alert fires below 10%, except for a range of a single IP, which is meant to be full. See
    # [change the ranges](docs/pools.md#change-the-ranges).
    - alert: AllodRangeAlmostExhausted
      expr: |
        max by (ippool, range) (
          max_over_time(ipam_ippool_range_available{job=~".*allod.*"}[5m])
            / (max_over_time(ipam_ippool_range_size{job=~".*allod.*"}[5m]) - min_over_time(ipam_ippool_range_reserved{job=~".*allod.*"}[5m]) > 1)
        ) < 0.1
        and on (ippool) min by (ippool) (min_over_time(ipam_ippool_allocatable{job=~".*allod.*"}[5m])) == 1
      for: 5m
      labels: { severity: warning }
      annotations:
        summary: 'Only {{ $value | humanizePercentage }} of range {{ $labels.range }} in IP pool {{ $labels.ippool }} is free'
        description: 'Add addresses to the range. To see who uses the pool: kubectl allod show addresses --pool {{ $labels.ippool }}'
        runbook_url: docs/alerts.md#allodrangealmostexhausted
    # Usually Allod has refused [an edit](docs/pools.md#widen-or-narrow-a-pool).
    - alert: AllodPoolEditPending
      expr: max by (ippool) (max_over_time(ipam_ippool_edit_pending{job=~".*allod.*"}[5m])) == 1
      for: 30m
      labels: { severity: warning }
      annotations:
        summary: 'The spec of IP pool {{ $labels.ippool }} has not taken effect'
        description: 'The pool keeps its last active spec, if it has one. Its conditions name the cause: kubectl describe ippools.ipam.allod.io {{ $labels.ippool }}'
        runbook_url: docs/alerts.md#allodpooleditpending
    # The alert names a node only for the result `unavailable`, because a full pool or a wrong setting affects many nodes. See
    # [a pod has no IP](docs/troubleshooting.md#a-pod-has-no-ip).
    - alert: AllodPodsWaitForAddresses
      expr: |
        sum by (result) (increase(ipam_assign_duration_seconds_count{job=~".*allod.*", result=~"exhausted|config"}[10m])) > 0
        or sum by (result, node) (
          increase(ipam_assign_duration_seconds_count{job=~".*allod.*", result="unavailable"}[10m]) > 3
            unless on (instance) increase(ipam_assign_duration_seconds_count{job=~".*allod.*", result="ok"}[10m]) > 0
        )
      for: 10m
      labels: { severity: critical }
      annotations:
        summary: 'Pods{{ with index $labels "node" }} on node {{ . }}{{ end }} cannot get an IP address ({{ $labels.result }})'
        description: '{{ if eq $labels.result "exhausted" }}No eligible pool has a free IP address.{{ else if eq $labels.result "config" }}A pool, an annotation or the CNI configuration is wrong.{{ else }}The agent cannot reach the API server, or lacks a permission.{{ end }} To see the waiting pods and the cause: kubectl allod status'
        runbook_url: docs/alerts.md#allodpodswaitforaddresses
    # The result `Pending` means that the collector cannot write the status of the Services, and its log says why. For other
    # results, see [why a Service is pending](docs/load-balancer.md#why-a-service-is-pending).
    - alert: AllodServicesWaitForAddresses
      expr: max by (result) (max_over_time(ipam_services{job=~".*allod.*", result!~"Assigned|Terminating"}[5m])) > 0
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: '{{ $value }} LoadBalancer Services are waiting for an IP address ({{ $labels.result }})'
        description: 'If no pool has allowedUses [LoadBalancer], add one. To see the Services and the cause: kubectl allod status'
        runbook_url: docs/alerts.md#allodserviceswaitforaddresses
    # The alert fires if the slowest 1% of allocations take more than 5 seconds.
    - alert: AllodPodsStartSlowly
      expr: histogram_quantile(0.99, sum by (le) (rate(ipam_assign_duration_seconds_bucket{job=~".*allod.*"}[10m]))) > 5
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'IP allocation is slow: the 99th percentile is {{ $value | humanizeDuration }}'
        description: 'Check the latency of the API server. If ipam_cas_retries_total is rising, many nodes share the same blocks and need a larger pool.'
        runbook_url: docs/alerts.md#allodpodsstartslowly
  - name: allod-collector
    rules:
    # See [when the collector is down](docs/recovery.md#when-the-collector-is-down).
    - alert: AllodNobodyCollects
      expr: absent(ipam_gc_leader{job=~".*allod.*"} == 1)
      for: 10m
      labels: { severity: critical }
      annotations:
        summary: 'No Allod collector is running, or Prometheus does not scrape it'
        description: 'New pools do not become active, and leaked IP addresses are not released. Check the pods: kubectl get pods -A -l app.kubernetes.io/component=gc. If they are running, check that the name of their Prometheus job contains "allod".'
        runbook_url: docs/alerts.md#allodnobodycollects
    # The expression looks back 15 minutes, so the alert fires 25 minutes after the collector's last check.
    - alert: AllodCollectorStuck
      expr: |
        sum(increase(ipam_gc_pass_duration_seconds_count{job=~".*allod.*"}[15m])) == 0
        and max(max_over_time(ipam_gc_leader{job=~".*allod.*"}[15m])) == 1
      for: 10m
      labels: { severity: warning }
      annotations:
        summary: 'The Allod collector has stopped checking for leaked IP addresses'
        description: 'The collector cannot read the cluster, or keeps restarting. Read the logs of its pods: kubectl get pods -A -l app.kubernetes.io/component=gc'
        runbook_url: docs/alerts.md#allodcollectorstuck
    - alert: AllodCollectorFails
      expr: sum by (op) (increase(ipam_gc_failures_total{job=~".*allod.*"}[30m])) > 5
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'An operation of the Allod collector keeps failing: {{ $labels.op }}'
        description: 'The usual cause is a missing permission or an invalid object. Read the logs of its pods: kubectl get pods -A -l app.kubernetes.io/component=gc'
        runbook_url: docs/alerts.md#allodcollectorfails
    # The alert fires half an hour after the grace period of a leaked IP has ended.
    - alert: AllodLeaksStay
      expr: max(ipam_gc_oldest_leak_seconds{job=~".*allod.*"}) > 1800
      labels: { severity: warning }
      annotations:
        summary: 'A leaked IP address should have been released {{ $value | humanizeDuration }} ago'
        description: 'List the leaked addresses with "kubectl allod check". To see why one is kept: kubectl allod who-has ADDRESS'
        runbook_url: docs/alerts.md#allodleaksstay
    # The alert fires if the collector has released more than 20 IPs of one node within an hour. It waits before it fires,
    # because a deleted node keeps its blocks for another minute.
    - alert: AllodNodeLeaks
      expr: |
        sum by (node) (increase(ipam_allocations_gc_reclamations{job=~".*allod.*"}[1h])) > 20
        and sum by (node) (ipam_blocks{job=~".*allod.*", node!="no_node"}) > 0
      for: 10m
      labels: { severity: warning }
      annotations:
        summary: 'Pods on node {{ $labels.node }} leak their IP addresses'
        description: 'The container runtime did not release these addresses, so the collector did. That is normal after the node was down. Otherwise read the logs of its container runtime and its agent.'
        runbook_url: docs/alerts.md#allodnodeleaks
  - name: allod-nodes
    rules:
    # An agent or a policy enforcer is unhealthy, the network configuration or a setting is wrong, or a
    # [check of the node](docs/monitoring.md#checks-of-each-node) fails. Failed probes raise AllodPeerPathBroken instead. A
    # wrong clock raises no alert, because it harms no pod.
    - alert: AllodNodeConditionFailed
      expr: |
        max by (namespace, instance, node, condition) (
          last_over_time(ipam_node_condition_failed{job=~".*allod.*", condition!~"PeersReachable|ClockInSync"}[3m])
        ) > 0
      for: 5m
      labels: { severity: warning }
      annotations:
        summary: 'The Allod agent on node {{ or $labels.node $labels.instance }} reports a problem: {{ $labels.condition }} is False'
        description: 'To see the cause and what to do: kubectl allod status'
        runbook_url: docs/alerts.md#allodnodeconditionfailed
    - alert: AllodReleasesGivenUp
      expr: max by (namespace, instance, node) (max_over_time(ipam_del_queue_dead_letters{job=~".*allod.*"}[5m])) > 0
      for: 10m
      labels: { severity: warning }
      annotations:
        summary: 'The agent on node {{ or $labels.node $labels.instance }} has failed to release the IP addresses of {{ $value }} pods'
        description: 'The API server refused these releases, and the agent''s log says why. Fix the cause, then restart the agent to retry them.'
        runbook_url: docs/alerts.md#allodreleasesgivenup
    # The alert counts releases that have been queued on the node's disk for more than ten minutes.
    - alert: AllodReleasesWait
      expr: max by (namespace, instance, node) (max_over_time(ipam_del_queue_oldest_seconds{job=~".*allod.*"}[5m])) > 600
      for: 5m
      labels: { severity: warning }
      annotations:
        summary: 'Node {{ or $labels.node $labels.instance }} cannot release the IP addresses of deleted pods'
        description: 'Check that the node can reach the API server, and that its agent has its permissions. The agent keeps retrying.'
        runbook_url: docs/alerts.md#allodreleaseswait
    # During a [restore of etcd](docs/recovery.md#restore-etcd), wait five minutes before you delete a pod, because most
    # conflicts end by themselves.
    - alert: AllodAddressConflict
      expr: max by (namespace, instance, node) (max_over_time(ipam_address_conflicts{job=~".*allod.*"}[5m])) > 0
      labels: { severity: critical }
      annotations:
        summary: 'A pod on node {{ or $labels.node $labels.instance }} uses an IP address that is allocated to another owner'
        description: 'This can happen after an old backup was restored. Delete the pod that the agent''s log names. Its replacement gets a new IP address.'
        runbook_url: docs/alerts.md#allodaddressconflict
    # The plugin needs this token in direct mode, which it uses while the agent is down. A missing token has the expiry time
    # 0.
    - alert: AllodDirectModeCredential
      expr: |
        max by (namespace, instance, node) (
          max_over_time(ipam_node_token_expiry_timestamp_seconds{job=~".*allod.*"}[5m])
        ) - time() < 900
      for: 5m
      labels: { severity: warning }
      annotations:
        summary: 'The CNI plugin''s token on node {{ or $labels.node $labels.instance }} is missing or about to expire'
        description: 'The agent cannot renew the token, and its log says why. Without it, no pod starts on this node while the agent is down or being updated.'
        runbook_url: docs/alerts.md#alloddirectmodecredential
  - name: allod-network
    rules:
    # See [pods cannot reach other nodes](docs/troubleshooting.md#pods-cannot-reach-other-nodes-or-the-outside). A node that
    # is down does not raise this alert, because the alerts of Kubernetes cover it.
    - alert: AllodPeerPathBroken
      expr: |
        max by (namespace, instance, node, result) (
          last_over_time(ipam_peer_paths{job=~".*allod.*", result=~"TunnelBlocked|MTUTooSmall|NoRoute"}[3m])
        ) > 0
      for: 2m
      labels: { severity: critical }
      annotations:
        summary: 'Pod traffic from node {{ or $labels.node $labels.instance }} to other nodes is lost ({{ $labels.result }})'
        description: '{{ if eq $labels.result "TunnelBlocked" }}The other node answers, but not through the tunnel. A firewall probably blocks it.{{ else if eq $labels.result "MTUTooSmall" }}Small packets arrive, but full-size packets do not.{{ else }}The node has no route to the pods of the other node.{{ end }} To see the nodes and what to do: kubectl allod status'
        runbook_url: docs/alerts.md#allodpeerpathbroken
    # All other nodes see the same fault, so there is only one alert, without a node's name.
    - alert: AllodNodesUnreachable
      expr: max(max_over_time(ipam_tunnel_peers{job=~".*allod.*", result="unreachable"}[5m])) > 0
      for: 15m
      labels: { severity: critical }
      annotations:
        summary: '{{ $value }} nodes with pods are unreachable, because there is no tunnel to them'
        description: 'Their pods cannot talk to the pods of other nodes. To see the nodes and the cause: kubectl allod show tunnels'
        runbook_url: docs/alerts.md#allodnodesunreachable
    # Open UDP port 51820 between the nodes, or load the kernel module `wireguard`. One node without WireGuard affects all
    # others, so there is only one alert, without a node's name.
    - alert: AllodTrafficNotEncrypted
      expr: count(max by (namespace, instance) (max_over_time(ipam_tunnel_not_encrypted{job=~".*allod.*"}[5m])) > 0)
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: '{{ $value }} nodes send unencrypted pod traffic, although WireGuard is preferred'
        description: 'A node lacks WireGuard, or a firewall blocks its UDP port. To see the node and the cause: kubectl allod show tunnels'
        runbook_url: docs/alerts.md#allodtrafficnotencrypted
    # [Repair the enforcer](docs/network-policy.md#troubleshooting), or
    # [name another enforcer](docs/network-policy.md). The ten newest policies also get the Event
    # `NotEnforced`. An enforcer that is only restarting does not raise the alert.
    - alert: AllodNetworkPoliciesNotEnforced
      expr: max(max_over_time(ipam_network_policy_unenforced_nodes{job=~".*allod.*"}[3m])) > 0
      for: 10m
      labels: { severity: warning }
      annotations:
        summary: 'NetworkPolicies are not enforced on {{ $value }} nodes'
        description: 'Allod''s policy enforcer is turned off or does not work there. To see the nodes and what to do: kubectl allod status'
        runbook_url: docs/alerts.md#allodnetworkpoliciesnotenforced
    - alert: AllodKernelFeatureMissing
      expr: max by (namespace, instance, node) (max_over_time(ipam_tunnel_kernel_feature_missing{job=~".*allod.*"}[5m])) > 0
      for: 10m
      labels: { severity: critical }
      annotations:
        summary: 'The kernel of node {{ or $labels.node $labels.instance }} lacks a feature that tunnels or NAT need'
        description: '"kubectl allod show tunnels" names the feature. Load its module, or install a kernel that has it. The agent needs no restart.'
        runbook_url: docs/alerts.md#allodkernelfeaturemissing
    - alert: AllodNodeNetworkProblem
      expr: |
        max by (namespace, instance, node) (
          max_over_time(ipam_tunnel_problems{job=~".*allod.*"}[5m]) - max_over_time(ipam_tunnel_kernel_feature_missing{job=~".*allod.*"}[5m])
        ) > 0
      for: 15m
      labels: { severity: warning }
      annotations:
        summary: 'The pod network of node {{ or $labels.node $labels.instance }} is incomplete'
        description: 'The agent cannot set up a tunnel, a route or NAT. To see the cause and what to do: kubectl allod status'
        runbook_url: docs/alerts.md#allodnodenetworkproblem
    # See [NetworkManager and systemd-networkd](docs/networking.md#networkmanager-and-systemd-networkd). One or two repairs do
    # not raise the alert, however many objects they restore.
    - alert: AllodNodeNetworkDrifts
      expr: sum by (namespace, instance, node, op) (increase(ipam_tunnel_drift_repaired_total{job=~".*allod.*"}[15m])) > 0
      for: 40m
      labels: { severity: warning }
      annotations:
        summary: 'Another program on node {{ or $labels.node $labels.instance }} keeps changing Allod''s network setup ({{ $labels.op }})'
        description: 'Packets may be lost until the agent repairs each change. Its log names the objects. Configure NetworkManager, systemd-networkd or the firewall to ignore them.'
        runbook_url: docs/alerts.md#allodnodenetworkdrifts
