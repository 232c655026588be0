// SPDX-License-Identifier: Apache-2.0

package preflight

// Code names a kind of finding. It never changes, so scripts may rely on it. The comment on its line goes into docs/findings.md.
type Code string

// The cluster
const (
	codeKubernetesTooOld   Code = "KubernetesTooOld"   // The API server is too old for Allod's CRDs.
	codePodSecurity        Code = "PodSecurity"        // The Pod Security level of Allod's namespace refuses its pods.
	codeNoNodeForCollector Code = "NoNodeForCollector" // Every node has a taint that the collector does not tolerate.
)

// The nodes
const (
	codeRuntimeTooOld      Code = "RuntimeTooOld"      // A node's containerd is too old for CNI 1.0.0.
	codeRuntimeUnsupported Code = "RuntimeUnsupported" // A node's container runtime is neither containerd nor CRI-O.
	codeKubeletTooOld      Code = "KubeletTooOld"      // A node's kubelet is older than Allod supports.
	codeNoNodeAddress      Code = "NoNodeAddress"      // A Node has neither an InternalIP nor an ExternalIP.
	codeNetworkUnavailable Code = "NetworkUnavailable" // A Node has the condition NetworkUnavailable, which blocks scheduling.
	codeSharedNodeAddress  Code = "SharedNodeAddress"  // Several nodes have the same IP.
	codeNotLinux           Code = "NotLinux"           // A node does not run Linux.
)

// Other plugins and their networks
const (
	codeOtherCNIPlugin           Code = "OtherCNIPlugin"           // Another CNI plugin is installed, or seems to be.
	codeLeftoverCNIConfiguration Code = "LeftoverCNIConfiguration" // A node already has a CNI configuration.
	codeNoMultus                 Code = "NoMultus"                 // No DaemonSet of Multus was found.
	codeCiliumExclusive          Code = "CiliumExclusive"          // Cilium is set to disable Multus.
	codeNetworkPathReplaced      Code = "NetworkPathReplaced"      // A network names a path that the nodes may not allow.
	codeNetworkStoreRefused      Code = "NetworkStoreRefused"      // A network names an embedded store that the nodes may not allow.
)

// The pod CIDR
const (
	codePodCIDROverlap     Code = "PodCIDROverlap"     // The pod CIDR overlaps IPs that the cluster uses for something else.
	codePodCIDRTooSmall    Code = "PodCIDRTooSmall"    // The pod CIDR has fewer blocks than the cluster has nodes.
	codeServiceCIDRUnknown Code = "ServiceCIDRUnknown" // The range of the Services cannot be read.
	codePodSubnetsUnknown  Code = "PodSubnetsUnknown"  // The podSubnets of Talos cannot be read.
	codeOutsidePodSubnets  Code = "OutsidePodSubnets"  // The pod CIDR is outside the podSubnets of Talos.
)

// kube-proxy
const (
	codeNoKubeProxy              Code = "NoKubeProxy"              // No kube-proxy was found.
	codeKubeProxyUnread          Code = "KubeProxyUnread"          // The configuration of kube-proxy cannot be read.
	codeKubeProxyDetectLocalMode Code = "KubeProxyDetectLocalMode" // The detectLocalMode of kube-proxy does not recognize Allod's pods.
	codeKubeProxyClusterCIDR     Code = "KubeProxyClusterCIDR"     // The clusterCIDR of kube-proxy does not cover the pod CIDR.
)
