# Rule: rangesOnly needs ranges
# API server: the pool has no ranges
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/24
  rangesOnly: true
