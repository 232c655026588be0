# Rule: a VNI has 24 bits
# API server: is outside 1 to 16777215; 0 means 4097
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  vxlanVNI: 16777216
