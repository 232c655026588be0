# Rule: a namespaceSelector needs MAC reservations to limit
# API server: limits only spec.hosts, which is empty
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  reservedCIDRs: [192.0.2.0/29]
  namespaceSelector: team=a
