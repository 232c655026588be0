# Rule: WireGuard and VXLAN have different ports
# API server: is the port of VXLAN too; change spec.wireguardPort or spec.vxlanPort
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
spec:
  wireguard: Preferred
  wireguardPort: 4789
