# Rule: a range for Services has no other use
# API server: LoadBalancer cannot be combined
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { allowedUses: [LoadBalancer, Workload], addresses: [192.0.2.16/28] }
