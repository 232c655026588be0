# Rule: the name begins with the address space
# API server: metadata.name: an affinity is named after its address space
# Library: - leaves it out of lists
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceAffinity
metadata:
  name: worker-7.10-80-3-16-28
  labels:
    ipam.allod.io/address-space: blue
spec:
  state: confirmed
  name: worker-7
  cidr: 10.80.3.16/28
