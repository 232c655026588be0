apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: false }, x509: { clientCAFile: /var/lib/kubelet/client-ca.crt } }
staticPodPath: /var/lib/kubelet/manifests
fileCheckFrequency: 1s
syncFrequency: 10s
nodeStatusUpdateFrequency: 2s
resolvConf: ""
failSwapOn: false
# Of the machine it has a corner: no cgroup but its own, no rules of iptables, no matter how full the disk is.
cgroupDriver: cgroupfs
failCgroupV1: false
enforceNodeAllocatable: []
makeIPTablesUtilChains: false
evictionHard: { memory.available: 1Mi, nodefs.available: "0%", imagefs.available: "0%" }
imageGCHighThresholdPercent: 100
