# Rule: the selectors of a range are label selectors
# API server: separate requirements with commas
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { podSelector: "a && b", addresses: [192.0.2.16/28] }
