# Rule: an entry is a CIDR, an address or a range
# API server: "192.0.2.10-80" is no CIDR, address or range
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { addresses: [192.0.2.10-80] }
