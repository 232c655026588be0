# An affinity in the address space blue.
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceAffinity
metadata:
  name: blue.worker-7.10-80-3-16-28
  labels:
    ipam.allod.io/address-space: blue
spec:
  state: confirmed
  name: worker-7
  cidr: 10.80.3.16/28
