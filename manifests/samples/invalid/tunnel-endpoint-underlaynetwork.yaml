# Rule: underlayNetwork is an IPv4 CIDR
# API server: "192.0.2.7" is no IPv4 CIDR
apiVersion: ipam.allod.io/v1alpha1
kind: TunnelEndpoint
metadata:
  name: worker-7
spec:
  nodeUID: 6a0b
  underlayNetwork: 192.0.2.7
