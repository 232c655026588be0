# Rule: a range lists each use once
# API server: Workload is listed twice
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { allowedUses: [Workload, Workload], addresses: [192.0.2.16/28] }
