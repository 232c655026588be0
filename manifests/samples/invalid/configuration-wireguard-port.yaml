# Rule: a port has 16 bits
# API server: is outside 1 to 65535; 0 means 51820
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  wireguardPort: 65536
