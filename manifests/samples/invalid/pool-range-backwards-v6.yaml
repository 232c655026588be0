# Rule: a range begins with its lower address
# API server: fd00:64::1:0-fd00:64::ffff runs backwards
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: fd00:64::/64
  ranges:
  - { addresses: ["fd00:64::1:0-fd00:64::ffff"] }
