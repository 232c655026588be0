# Rule: no address space is named default
# API server: the default address space has no name
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: default
  assignmentMode: Manual
