# Rule: the CIDR of a pool cannot change
# API server: cannot change from 10.64.0.0/16 to 10.64.0.0/15; create another pool
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/16
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/15
