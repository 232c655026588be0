# Rule: the name of an address space is a DNS label
# API server: "Blue" is no name
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: Blue
  assignmentMode: Manual
