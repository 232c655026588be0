# Rule: the uses of a range are known ones
# API server: unknown use "Pod"
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { allowedUses: [Pod], addresses: [192.0.2.16/28] }
