# Rule: a Manual range has a name
# API server: no request can name a range without a name
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 192.0.2.0/24
  ranges:
  - { assignmentMode: Manual, addresses: [192.0.2.16/28] }
