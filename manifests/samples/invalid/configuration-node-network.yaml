# Rule: nodeNetwork is Enabled or Disabled
# API server: "On" is neither Enabled nor Disabled
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  nodeNetwork: "On"
