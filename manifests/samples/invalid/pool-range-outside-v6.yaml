# Rule: a range lies in the pool
# API server: fd00:64::/63 is not in spec.cidr fd00:64::/64
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: fd00:64::/64
  ranges:
  - { addresses: ["fd00:64::/63"] }
