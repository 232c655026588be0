# Rule: a range lies in the pool
# API server: 192.0.2.200-192.0.3.0 is not in spec.cidr 192.0.2.0/24
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { addresses: [192.0.2.200-192.0.3.0] }
