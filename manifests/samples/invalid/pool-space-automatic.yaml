# Rule: a pool in an address space says that it is Manual
# API server: serves only the networks of that space; set Manual
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: blue
