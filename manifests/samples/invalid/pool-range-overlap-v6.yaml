# Rule: ranges do not overlap
# API server: fd00:64::/112 overlaps fd00:64::ffff-fd00:64::1:5
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: fd00:64::/64
  ranges:
  - { addresses: ["fd00:64::ffff-fd00:64::1:5", "fd00:64::/112"] }
