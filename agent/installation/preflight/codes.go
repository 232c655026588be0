// SPDX-License-Identifier: Apache-2.0

package preflight

// Code names a kind of finding. It never changes, so scripts may rely on it. The comment on its line goes into docs/findings.md.
type Code string

// The cluster
const (
	codeKubernetesTooOld   Code = "KubernetesTooOld"   // problem: The API server is too old for Allod's CRDs.
	codePodSecurity        Code = "PodSecurity"        // problem: The Pod Security level of Allod's namespace refuses its pods.
	codeNoNodeForCollector Code = "NoNodeForCollector" // problem: Every node has a taint that the collector does not tolerate.
)

// The nodes
const (
	codeRuntimeTooOld      Code = "RuntimeTooOld"      // problem: A node's containerd is too old for CNI 1.0.0.
	codeRuntimeUnsupported Code = "RuntimeUnsupported" // warning: A node's container runtime is neither containerd nor CRI-O.
	codeKubeletTooOld      Code = "KubeletTooOld"      // warning: A node's kubelet is older than Allod supports.
	codeNoNodeAddress      Code = "NoNodeAddress"      // warning: A Node has neither an InternalIP nor an ExternalIP.
	codeNetworkUnavailable Code = "NetworkUnavailable" // warning: A Node has the condition NetworkUnavailable, which blocks scheduling.
	codeSharedNodeAddress  Code = "SharedNodeAddress"  // problem: Several nodes have the same IP.
	codeNotLinux           Code = "NotLinux"           // warning: A node does not run Linux.
)

// Other plugins and their networks
const (
	codeOtherCNIPlugin           Code = "OtherCNIPlugin"           // problem: Another CNI plugin is installed, or seems to be.
	codeLeftoverCNIConfiguration Code = "LeftoverCNIConfiguration" // warning: A node already has a CNI configuration.
	codeNoMultus                 Code = "NoMultus"                 // warning: No DaemonSet of Multus was found.
	codeMultusNotReady           Code = "MultusNotReady"           // warning: The DaemonSet of Multus lacks ready pods.
	codeMultusDirectory          Code = "MultusDirectory"          // warning: Multus does not use the CNI directory of k3s.
	codeCiliumExclusive          Code = "CiliumExclusive"          // problem: Cilium is set to disable Multus.
	codeNetworkPathReplaced      Code = "NetworkPathReplaced"      // warning: A network names a path that the nodes may not allow.
	codeNetworkStoreRefused      Code = "NetworkStoreRefused"      // warning: A network names an embedded store that the nodes may not allow.
)

// The pod CIDR
const (
	codePodCIDROverlap     Code = "PodCIDROverlap"     // problem: The pod CIDR overlaps IPs that the cluster uses for something else.
	codePoolInPodCIDR      Code = "PoolInPodCIDR"      // warning: A pool overlaps the pod CIDR of another CNI plugin.
	codePodCIDRTooSmall    Code = "PodCIDRTooSmall"    // warning: The pod CIDR has fewer blocks than the cluster has nodes.
	codeServiceCIDRUnknown Code = "ServiceCIDRUnknown" // warning: The range of the Services cannot be read.
	codePodSubnetsUnknown  Code = "PodSubnetsUnknown"  // warning: The podSubnets of Talos cannot be read.
	codeOutsidePodSubnets  Code = "OutsidePodSubnets"  // problem: The pod CIDR is outside the podSubnets of Talos.
)

// kube-proxy
const (
	codeNoKubeProxy              Code = "NoKubeProxy"              // warning: No kube-proxy was found.
	codeKubeProxyUnread          Code = "KubeProxyUnread"          // warning: The configuration of kube-proxy cannot be read.
	codeKubeProxyDetectLocalMode Code = "KubeProxyDetectLocalMode" // problem: The detectLocalMode of kube-proxy does not recognize Allod's pods.
	codeKubeProxyClusterCIDR     Code = "KubeProxyClusterCIDR"     // problem: The clusterCIDR of kube-proxy does not cover the pod CIDR.
)
