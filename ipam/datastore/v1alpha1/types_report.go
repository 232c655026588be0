// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NodeReport is the health report of the agent on the node with the same name. The agent writes it only
// when it changes, so it is outdated while the agent is not running. "kubectl allod status" takes that
// into account.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=nr,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:printcolumn:name=Version,type=string,JSONPath=`.status.version`
// +kubebuilder:printcolumn:name=Agent,type=string,JSONPath=`.status.conditions[?(@.type=="AgentHealthy")].reason`
// +kubebuilder:printcolumn:name=CNI,type=string,JSONPath=`.status.conditions[?(@.type=="CNIConfigured")].reason`
// +kubebuilder:printcolumn:name=Peers,type=string,JSONPath=`.status.conditions[?(@.type=="PeersReachable")].reason`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type NodeReport struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// +optional
	Status NodeReportStatus `json:"status,omitzero"`
}

// LastWrite returns the time at which the report was created or last changed.
func (r *NodeReport) LastWrite() time.Time {
	last := r.CreationTimestamp.Time
	for _, write := range r.ManagedFields {
		if write.Time != nil && write.Time.After(last) {
			last = write.Time.Time
		}
	}
	return last
}

// NodeReportStatus is the content of a NodeReport. It is not a subresource, because only the agent writes the object.
type NodeReportStatus struct {
	// Version is the version of the agent.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Version string `json:"version,omitempty"`
	// PodUID is the UID of the agent's pod. If no running pod has this UID, the report is outdated.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=128
	PodUID string `json:"podUID,omitempty"`
	// Features are the optional features that this version of the agent supports.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=64
	Features []string `json:"features,omitempty"`
	// CNI is the network configuration that the container runtime uses for pods.
	//
	// +optional
	CNI CNIReport `json:"cni,omitzero"`
	// Networks are the secondary networks on which pods of the node have IP addresses from Allod.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Networks []NetworkReport `json:"networks,omitempty"`
	// Bridges describes the node's Linux bridges, also those without pods. It is absent if the agent cannot tell.
	//
	// +optional
	Bridges *BridgeReport `json:"bridges,omitempty"`
	// AffectedPods has the first pods that a failed check has found, as NAMESPACE/NAME. The key is the reason of its condition.
	//
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	AffectedPods map[string][]string `json:"affectedPods,omitempty"`
	// StuckPods is set while pods are gone or finished, but their sandbox is still ready. They keep their IP addresses.
	//
	// +optional
	StuckPods *StuckPods `json:"stuckPods,omitempty"`

	// Paths are the results of probing other nodes.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Paths []PathProbe `json:"paths,omitempty"`
	// Conditions are AgentHealthy, CNIConfigured, SettingsValid and PeersReachable. A node with Allod's
	// policy enforcer also has NetworkPolicyEnforced, and the checks of the machine add their own. The
	// message of a condition that is not True gives the cause and what to do.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// The conditions of a NodeReport. True is healthy.
const (
	// ConditionAgentHealthy is false if the agent cannot allocate or release IP addresses.
	ConditionAgentHealthy = "AgentHealthy"
	// ConditionCNIConfigured is false if the runtime does not use Allod for pods, or a plugin is missing.
	ConditionCNIConfigured = "CNIConfigured"
	// ConditionSettingsValid is false if the agent ignores a setting, such as a misspelt variable.
	ConditionSettingsValid = "SettingsValid"
	// ConditionPeersReachable is false if a probe has found a broken path to another node.
	ConditionPeersReachable = "PeersReachable"
	// ConditionNetworkPolicyEnforced is false if Allod's policy enforcer is installed and does not work on the
	// node. A node without that enforcer does not have the condition.
	ConditionNetworkPolicyEnforced = "NetworkPolicyEnforced"
)

// The features that a NodeReport can list.
const (
	FeatureProbes    = "Probes"    // the agent probes its peers and answers "ping"
	FeatureStuckPods = "StuckPods" // the agent asks the container runtime, and reports the stuck pods
)

// MaxBridges limits BridgeReport.WithUplink.
const MaxBridges = 1024

// BridgeReport describes the Linux bridges of a node.
type BridgeReport struct {
	// WithUplink has the names of the bridges with a port that does not lead to a container.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	// +kubebuilder:validation:items:MaxLength=15
	WithUplink []string `json:"withUplink,omitempty"`
}

// MaxStuckPods limits StuckPods.UIDs.
const MaxStuckPods = 1024

// StuckPods lists the pods whose sandbox has outlasted them.
type StuckPods struct {
	// UIDs are those of the pods.
	//
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	// +kubebuilder:validation:items:MaxLength=128
	UIDs []string `json:"uids"`
	// AgentPod is the pod of the agent, as namespace/name. The list counts only while that pod runs. An agent
	// outside a pod leaves it empty, and its list always counts.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=317
	AgentPod string `json:"agentPod,omitempty"`
}

// CNIReport describes the network configuration of pods on a node.
type CNIReport struct {
	// File is the path of the configuration. It is empty if the agent has found none.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	File string `json:"file,omitempty"`
	// Config is the configuration as a JSON list of plugins ("conflist"). It has only the network's name and
	// version, each plugin's type, and the ipam section if that is Allod's. Other fields may hold secrets.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=8192
	Config string `json:"config,omitempty"`
	// MissingPlugins are the plugins that pods need and the node lacks.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=128
	MissingPlugins []string `json:"missingPlugins,omitempty"`
	// Multus is Called if the container runtime calls Multus. Otherwise it is Bypassed, RenamedByCilium or Absent, by
	// what has become of Multus's configuration. It is empty if the agent cannot tell.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=32
	Multus string `json:"multus,omitempty"`
}

// NetworkReport describes a secondary network on a node. A network is listed twice if its pods differ in one of these fields.
type NetworkReport struct {
	// Name is the name in the network's CNI configuration.
	Name string `json:"name"`
	// Plugin is the type of its main plugin.
	//
	// +optional
	Plugin string `json:"plugin,omitempty"`
	// Link is the link of the node that the configuration names as "master" or "bridge".
	//
	// +optional
	Link string `json:"link,omitempty"`
	// LinkState is LinkUp, LinkDown, LinkMissing or LinkRecreated. It is empty if the link was not checked.
	//
	// +optional
	LinkState string `json:"linkState,omitempty"`
	// CutOff are the first pods whose link is not up, as NAMESPACE/NAME.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	CutOff []string `json:"cutOff,omitempty"`
	// Pools are the pools from which the pods have their IP addresses.
	//
	// +optional
	// +listType=atomic
	Pools []string `json:"pools,omitempty"`
	// Segment says that the network is a layer-2 segment, whose pods cannot use the first and the last address of a pool.
	//
	// +optional
	Segment bool `json:"segment,omitempty"`
	// Routers are the gateways of the network's routes. No pod gets their IP addresses unless it asks for them.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=45
	Routers []string `json:"routers,omitempty"`
	// LinkAddresses are the node's own addresses on the link, with their prefix lengths.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=49
	LinkAddresses []string `json:"linkAddresses,omitempty"`
	// Isolated says that the link is a bridge without an address, whose only ports lead to containers.
	//
	// +optional
	Isolated bool `json:"isolated,omitempty"`
}

// PathResult says whether pod traffic reaches another node, or why not. Later versions may add values.
type PathResult string

// The results of a probe. Their comments are rows of docs/findings.md.
const (
	PathOK            PathResult = "OK"            // The probe reached the other node.
	PathUnknown       PathResult = "Unknown"       // The probe proves nothing, for example because a firewall drops ICMP.
	PathTunnelBlocked PathResult = "TunnelBlocked" // The other node answers outside the tunnel, but not inside it.
	PathMTUTooSmall   PathResult = "MTUTooSmall"   // Small packets reach the other node, but full-size packets do not.
	PathNoRoute       PathResult = "NoRoute"       // The node has no route to the pods of the other node.
	PathUnreachable   PathResult = "Unreachable"   // The other node cannot be reached at all.
)

// PathProbe is the result of probing one path to another node.
type PathProbe struct {
	// Peer is the name of the other node.
	//
	// +kubebuilder:validation:MaxLength=253
	Peer string `json:"peer"`
	// Via is the tunnel of the path, named as in a TunnelEndpoint, or "direct" or "direct-v6".
	//
	// +kubebuilder:validation:MaxLength=32
	Via string `json:"via"`
	// Result is OK, Unknown, TunnelBlocked, MTUTooSmall, NoRoute or Unreachable.
	//
	// +kubebuilder:validation:MaxLength=32
	Result PathResult `json:"result"`
	// Pending says that the result is Unknown only because the path is new.
	//
	// +optional
	Pending bool `json:"pending,omitempty"`

	// Cause says what the probe has observed, unless the result is OK.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Cause string `json:"cause,omitempty"`
	// Remedy says what to do. It does not name the two nodes, so paths with one cause have the same remedy.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Remedy string `json:"remedy,omitempty"`
	// MTU is the largest pod MTU that works on this path, if the result is MTUTooSmall.
	//
	// +optional
	MTU int `json:"mtu,omitempty"`
}

// NodeReportList is a list of NodeReport objects, as an API server returns it.
//
// +kubebuilder:object:root=true
type NodeReportList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []NodeReport `json:"items"`
}
