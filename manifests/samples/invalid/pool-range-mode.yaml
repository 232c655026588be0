# Rule: the mode of a range is a known one
# API server: unknown mode "manual"
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { name: shop, assignmentMode: manual, addresses: [192.0.2.16/28] }
