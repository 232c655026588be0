# Rule: an MTU has 16 bits
# API server: is outside 0 to 65535
apiVersion: ipam.allod.io/v1alpha1
kind: TunnelEndpoint
metadata:
  name: worker-7
spec:
  nodeUID: 6a0b
  mtu: 65536
