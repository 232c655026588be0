# The placeholders in capitals are filled in by kubeadm_host_test.go. Only the range of the pods matters for Allod.
# All else fits the cluster into a corner of a busy machine.
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration: { imagePullPolicy: Never, ignorePreflightErrors: [SystemVerification, NumCPU] }
patches: { directory: /etc/kubernetes/patches }
timeouts: { controlPlaneComponentHealthCheck: 10m, kubernetesAPICall: 5m }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: VERSION
imageRepository: allod.test
encryptionAlgorithm: ECDSA-P256
networking: { podSubnet: POD_CIDR }
etcd:
  local:
    extraArgs: [{ name: unsafe-no-fsync, value: "true" }]
controllerManager:
  extraArgs:
  - { name: leader-elect, value: "false" }
  - { name: node-monitor-grace-period, value: 5m }
  - { name: flex-volume-plugin-dir, value: /var/lib/volume-plugins }
scheduler:
  extraArgs: [{ name: leader-elect, value: "false" }]
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
oomScoreAdj: 0
conntrack: { maxPerCore: 0 } # the size of the table is a setting of the whole machine
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
volumePluginDir: /var/lib/volume-plugins
resolvConf: ""
failSwapOn: false
cgroupDriver: cgroupfs
failCgroupV1: false
enforceNodeAllocatable: [none]
makeIPTablesUtilChains: false
evictionHard: { memory.available: 1Mi, nodefs.available: "0%", imagefs.available: "0%" }
imageGCHighThresholdPercent: 100
