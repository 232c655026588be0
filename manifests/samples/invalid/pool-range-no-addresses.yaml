# Rule: a range has addresses
# API server: should have at least 1 items
# Library: addresses: empty
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { addresses: [] }
