# A pool and a reservation of an isolated network.
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  addressSpace: blue
  assignmentMode: Manual
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  reservedCIDRs: [192.0.2.0/29]
  addressSpace: blue
