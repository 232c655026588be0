# Rule: only a range for Services selects Services
# API server: the range is not for Services
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { serviceSelector: app, addresses: [192.0.2.16/28] }
