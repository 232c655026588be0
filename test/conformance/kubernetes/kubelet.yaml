apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
# The API server has no client certificate. Nothing outside the test's namespaces reaches the kubelet.
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
# The kubelet shares the machine. It keeps to its own cgroup and directories, and ignores how full the machine is.
cgroupDriver: cgroupfs
enforceNodeAllocatable: []
volumePluginDir: /var/lib/kubelet/volume-plugins
failCgroupV1: false
failSwapOn: false
evictionHard: { memory.available: 1Mi, nodefs.available: "0%", imagefs.available: "0%" }
imageGCHighThresholdPercent: 100
