# A node with every tunnel on and two addresses from blocks of other nodes.
apiVersion: ipam.allod.io/v1alpha1
kind: TunnelEndpoint
metadata:
  name: worker-7
spec:
  nodeUID: 6a0b6c1e-0d5f-4b4c-9a63-1f2e3d4c5b6a
  underlayAddress: 192.0.2.7
  underlayV6Address: 2001:db8::7
  underlayNetwork: 192.0.2.0/24
  underlayV6Network: 2001:db8::/64
  tunnels: [vxlan, vxlan-v6, wireguard, wireguard-v6]
  standbyTunnels: [ipip]
  ipipTunnelAddress: 10.80.3.18
  vxlanTunnelAddress: 10.80.3.19
  vxlanV6TunnelAddress: fd00:80::42
  wireguardTunnelAddress: 10.80.3.20
  wireguardV6TunnelAddress: fd00:80::43
  vtepMAC: 66:3e:0a:50:03:13
  vtepV6MAC: 66:3e:0a:50:03:14
  wireguardPublicKey: mK2e0bq1bV0m6R2yV4G1C8k3r8aQZsT9wJxH5uYdL0Q=
  wireguardV6PublicKey: mK2e0bq1bV0m6R2yV4G1C8k3r8aQZsT9wJxH5uYdL0Q=
  mtu: 1440
  hostRoutes:
  - addr: 10.80.9.4
    sequence: "1796026530250000009"
  - addr: fd00:80::9:4
    sequence: "1796026530250000010"
status:
  conditions:
  - type: Ready
    status: "True"
    reason: OK
    message: ""
    lastTransitionTime: "2026-12-01T10:00:00Z"
