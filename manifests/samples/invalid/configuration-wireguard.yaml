# Rule: wireguard is Disabled, Preferred or Required
# API server: "Enabled" is not Disabled, Preferred or Required
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  wireguard: Enabled
