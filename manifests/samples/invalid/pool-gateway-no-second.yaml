# Rule: the gateway "second" needs a second address in each block
# API server: "second" needs more than one address in each block of /32; set spec.blockSize to 31 or less, or name one address
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/16
  blockSize: 32
  gateway: second
