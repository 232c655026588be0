# Rule: no address space is named default
# API server: the default address space has no name
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  reservedCIDRs: [192.0.2.0/29]
  addressSpace: default
