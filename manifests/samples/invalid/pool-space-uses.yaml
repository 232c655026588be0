# Rule: a pool in an address space is for pods
# API server: is for pods only
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: blue
  assignmentMode: Manual
  allowedUses: [LoadBalancer]
