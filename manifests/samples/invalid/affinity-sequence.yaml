# Rule: a sequence is a number of 64 bits
# API server: "-1" is not an unsigned 64-bit integer
apiVersion: ipam.allod.io/v1alpha1
kind: BlockAffinity
metadata:
  name: worker-7.10-80-3-16-28
spec:
  name: worker-7
  cidr: 10.80.3.16/28
  blockSequence: "-1"
