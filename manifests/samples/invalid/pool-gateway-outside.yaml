# Rule: the gateway is an address of the pool
# API server: 10.65.0.1 is not in spec.cidr 10.64.0.0/16; correct one of them, or for a router outside the subnet remove spec.gateway, and name it as "gw" in the network's routes
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/16
  gateway: 10.65.0.1
