# Rule: underlayV6Network is an IPv6 CIDR
# API server: "192.0.2.0/24" is no IPv6 CIDR
apiVersion: ipam.allod.io/v1alpha1
kind: TunnelEndpoint
metadata:
  name: worker-7
spec:
  nodeUID: 6a0b
  underlayV6Network: 192.0.2.0/24
