# Rule: a pool with a range for Services has no tunnel
# API server: LoadBalancer addresses are not encapsulated
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  vxlanMode: Always
  ranges:
  - { allowedUses: [LoadBalancer], addresses: [192.0.2.16/28] }
