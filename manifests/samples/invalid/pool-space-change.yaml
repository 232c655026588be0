# Rule: a pool stays in its address space
# API server: cannot change; create another pool
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: blue
  assignmentMode: Manual
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  assignmentMode: Manual
