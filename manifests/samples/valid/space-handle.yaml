# A handle in the address space blue.
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceHandle
metadata:
  name: blue.lan.shop-vm1
  labels:
    ipam.allod.io/address-space: blue
spec:
  handle: lan.shop-vm1
  addresses: [10.80.3.17]
