# Rule: ranges do not overlap
# API server: 192.0.2.9-192.0.2.16 overlaps 192.0.2.16/28
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { addresses: [192.0.2.16/28] }
  - { addresses: [192.0.2.9-192.0.2.16] }
