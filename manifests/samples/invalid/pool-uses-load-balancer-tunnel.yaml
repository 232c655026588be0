# Rule: LoadBalancer cannot be combined with other uses
# API server: LoadBalancer cannot be combined with other uses; give it a pool or a range of its own
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/16
  allowedUses: [LoadBalancer, Tunnel]
