# Rule: the name of an address space is a DNS label
# API server: "Blue" is no name
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  reservedCIDRs: [192.0.2.0/29]
  addressSpace: Blue
