# Rule: the name of a range is a DNS label
# API server: "team.a" is no name
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { name: team.a, addresses: [192.0.2.16/28] }
