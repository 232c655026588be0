# Rule: a pool with a range for Services selects no nodes
# API server: LoadBalancer addresses belong to no node
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  nodeSelector: rack
  ranges:
  - { allowedUses: [LoadBalancer], addresses: [192.0.2.16/28] }
