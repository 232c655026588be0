# What an operator applies: one of each kind, with every field.
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: green
spec:
  cidr: 10.80.0.0/16
  blockSize: 28
  gateway: first
  nodeSelector: rack in (a, b)
  allowedUses: [Workload, Tunnel]
  assignmentMode: Manual
  disabled: true
  ipipMode: CrossSubnet
  vxlanMode: Never
  natOutgoing: true
  podNetwork: true
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: {name: routers}
spec:
  reservedCIDRs: [10.80.0.0/28, "fd00:80::/64"]
...
--- {apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: green-v6}, spec: {cidr: "fd00:80::/64", namespaceSelector: team=green, gateway: "fd00:80::1", ranges: [addresses: ["fd00:80::/112"]], addressSpace: green, assignmentMode: Manual, nodeSubnets: true, rangesOnly: true}}
---
# nothing but a comment
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: {name: default}
spec:
  strictAffinity: true
  autoAllocateBlocks: false
  maxBlocksPerHost: 3
  kubeVirtVMAddressPersistence: Disabled
  ipCooldownSeconds: 30
  leakGracePeriod: 1h
  nodeNetwork: Enabled
  vxlanVNI: 42
  vxlanPort: 8472
  wireguard: Preferred
  wireguardPort: 51821
  natExcept: [192.168.0.0/16, "fd00:1::/32"]
  networkPolicyEnforcer: kube-router
