# The longest cooldown, the largest VNI and port, and no collection of leaked addresses.
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  maxBlocksPerHost: 0
  ipCooldownSeconds: 1200
  leakGracePeriod: 0s
  vxlanVNI: 16777215
  vxlanPort: 65535
  wireguardPort: 65535 # may equal vxlanPort while WireGuard is off
