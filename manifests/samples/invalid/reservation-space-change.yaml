# Rule: a reservation stays in its address space
# API server: cannot change; create another reservation
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  reservedCIDRs: [192.0.2.0/29]
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  reservedCIDRs: [192.0.2.0/29]
  addressSpace: blue
