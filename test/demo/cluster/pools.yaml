# The pools are tiny, so that a node has to borrow: each has two blocks of four addresses.
# The gateway, the reserved last address and a tunnel address for each node leave room for two
# pods in a block.
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: demo-v4 }
spec:
  cidr: 10.64.0.0/29
  blockSize: 30
  gateway: 10.64.0.1 # the same on every node: ptp puts it on the host's end of each pod's link
  vxlanMode: Always
  natOutgoing: true
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: demo-v6 }
spec:
  cidr: fd00:64::/125
  blockSize: 126
  gateway: fd00:64::1
  vxlanMode: Always
  natOutgoing: true
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: { name: last-addresses }
spec:
  reservedCIDRs: [10.64.0.7/32, "fd00:64::7/128"]
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: { name: default }
spec:
  nodeNetwork: Enabled
