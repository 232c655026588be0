# A pool for a bridge on each node.
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.1.0.0/16
  blockSize: 24
  gateway: second
  nodeSubnets: true
