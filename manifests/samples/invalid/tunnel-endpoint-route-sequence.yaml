# Rule: a sequence is a number of 64 bits
# API server: "new" is not an unsigned 64-bit integer
apiVersion: ipam.allod.io/v1alpha1
kind: TunnelEndpoint
metadata:
  name: worker-7
spec:
  nodeUID: 6a0b
  hostRoutes:
  - addr: 10.80.9.4
    sequence: new
