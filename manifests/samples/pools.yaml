# The addresses of a cluster's pods, for the default network of the DaemonSet (ptp, IPv4).
# Your own network must route them: this pool has no tunnel and no NAT, unlike ../default-pool.yaml.
# Choose a range that nothing else on your network uses.
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: default-v4 }
spec: { cidr: 10.64.0.0/16, gateway: 10.64.0.1, podNetwork: true }
