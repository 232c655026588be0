# The report of a node whose tunnel to another node is blocked.
apiVersion: ipam.allod.io/v1alpha1
kind: NodeReport
metadata:
  name: worker-7
status:
  version: v0.1.0
  podUID: 0c7d7a52-64a1-4d0b-8f0e-5b1c2d3e4f5a
  features: [Probes, NodeChecks]
  stuckPods: { uids: [95f1c2d4-0c1e-4f6d-8b2a-3f0c9e4f6d11], agentPod: kube-system/allod-x7k2p }
  cni:
    file: /etc/cni/net.d/10-allod.conflist
    config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}'
  paths:
  - { peer: worker-8, via: vxlan, result: TunnelBlocked }
  conditions:
  - type: PeersReachable
    status: "False"
    reason: TunnelBlocked
    message: The path to node worker-8 (vxlan) is broken.
    lastTransitionTime: "2026-12-01T10:00:00Z"
