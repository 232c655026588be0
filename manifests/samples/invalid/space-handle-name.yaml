# Rule: the name begins with the address space
# API server: metadata.name: a handle is named after its address space
# Library: - leaves it out of lists
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceHandle
metadata:
  name: lan.shop-vm1
  labels:
    ipam.allod.io/address-space: blue
spec:
  handle: lan.shop-vm1
  addresses: [10.80.3.17]
