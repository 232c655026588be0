# A pool for a bridge on each node. The bridge has the second address of the block, such as 10.244.3.1.
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.244.0.0/16
  blockSize: 24
  gateway: second
