# Rule: a CIDR in a range has no host bits
# API server: 192.0.2.17/28 has host bits set
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { addresses: [192.0.2.17/28] }
