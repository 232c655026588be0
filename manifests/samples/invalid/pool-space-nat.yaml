# Rule: a pool in an address space has neither a tunnel nor NAT
# API server: nodes do not route an address space
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: blue
  assignmentMode: Manual
  natOutgoing: true
