# Rule: the gateway is an address, "first" or "second"
# API server: "last" is neither an address nor "first" nor "second"
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: sample
spec:
  cidr: 10.64.0.0/16
  gateway: last
