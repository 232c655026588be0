# Rule: the gateway is an address of the pool
# API server: 10.65.0.1 is not in spec.cidr 10.64.0.0/16; choose an address of the pool, "first" or "second"
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/16
  gateway: 10.65.0.1
