# Rule: a pool with a range for tunnels selects no namespaces
# API server: Tunnel addresses belong to no namespace
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  namespaceSelector: team
  ranges:
  - { allowedUses: [Tunnel], addresses: [192.0.2.16/28] }
