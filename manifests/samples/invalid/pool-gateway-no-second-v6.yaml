# Rule: the gateway "second" needs a second address in each block
# API server: "second" needs more than one address in each block of /128; set spec.blockSize to 127 or less, or name one address
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: fd00:64::/64
  blockSize: 128
  gateway: second
