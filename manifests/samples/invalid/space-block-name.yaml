# Rule: the name begins with the address space
# API server: metadata.name: a block is named after its address space
# Library: - leaves it out of lists
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceBlock
metadata:
  name: 10-80-3-16-28
  labels:
    ipam.allod.io/address-space: blue
spec:
  format: 1
  cidr: 10.80.3.16/28
  queue: "0-15"
