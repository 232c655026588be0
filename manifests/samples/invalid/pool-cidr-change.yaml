# Rule: the CIDR of a pool can only become wider or narrower
# API server: cannot change from 10.64.0.0/16 to 10.65.0.0/16; choose a CIDR that contains the old one or lies in it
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
  cidr: 10.65.0.0/16
