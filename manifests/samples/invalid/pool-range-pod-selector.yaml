# Rule: only a range for pods selects pods
# API server: the range is not for pods
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { allowedUses: [LoadBalancer], podSelector: app, addresses: [192.0.2.16/28] }
