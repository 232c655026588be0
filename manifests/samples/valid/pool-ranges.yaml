# One LAN for pods, for the pods of one team, and for Services.
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  gateway: 192.0.2.1
  assignmentMode: Manual
  allowedUses: [Workload]
  ranges:
  - { addresses: [192.0.2.10-192.0.2.80, 192.0.2.200] }
  - { name: shop, addresses: [192.0.2.81-192.0.2.127], namespaceSelector: team=shop, podSelector: app=web }
  - { name: services, addresses: [192.0.2.128/26], allowedUses: [LoadBalancer], serviceSelector: public, assignmentMode: Automatic }
