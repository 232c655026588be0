# Rule: the names of ranges differ
# API server: shop is used twice
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { name: shop, addresses: [192.0.2.16/28] }
  - { name: shop, addresses: [192.0.2.32/28] }
