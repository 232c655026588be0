# A block in the address space blue.
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceBlock
metadata:
  name: blue.10-80-3-16-28
  labels:
    ipam.allod.io/address-space: blue
spec:
  format: 1
  cidr: 10.80.3.16/28
  queue: "0-15"
