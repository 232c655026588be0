# Rule: a range begins with its lower address
# API server: 192.0.2.100-192.0.2.99 runs backwards
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { addresses: [192.0.2.100-192.0.2.99] }
