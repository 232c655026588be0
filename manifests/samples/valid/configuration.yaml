# Every setting, none at its default.
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  strictAffinity: true
  autoAllocateBlocks: false
  maxBlocksPerHost: 3
  kubeVirtVMAddressPersistence: Disabled
  ipCooldownSeconds: 30
  leakGracePeriod: 1h30m
  nodeNetwork: Enabled
  vxlanVNI: 42
  vxlanPort: 8472
  wireguard: Preferred
  wireguardPort: 51821
  natExcept: [192.168.0.0/16, "fd00:1::/32"]
  networkPolicyEnforcer: kube-router
