# Rule: the CIDR changes only after the collector has recorded the active spec
# API server: cannot change before this version of Allod has activated the pool
# Library: - an embedded store has no collector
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
