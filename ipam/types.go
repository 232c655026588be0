// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"time"

	"github.com/allod/allod/ipam/block"
)

// TypeRules says how addresses of one allocation type are treated. The zero value belongs to
// types that this version does not know: everybody keeps their addresses (INV-2).
type TypeRules struct {
	Owner OwnerKind
	// MinGrace is the shortest time between the end of the owner and the release by the
	// collector. A longer leakGracePeriod counts instead.
	MinGrace time.Duration
	AtDEL    DELAction
	// anywhere: the owner may have addresses in the blocks of any node.
	anywhere bool
	// handle forms the handle from the owner. It is nil if another package forms the handles.
	handle func(block.Owner) block.HandleID
}

// OwnerKind is the kind of object that an address belongs to.
type OwnerKind string

// The kinds of owners. An address is leaked when its owner is gone.
const (
	OwnerPod          OwnerKind = "pod"
	OwnerVM           OwnerKind = "VM"
	OwnerService      OwnerKind = "service"
	OwnerNode         OwnerKind = "node"
	OwnerOtherMachine OwnerKind = "stranger" // a machine that has answered a probe
	OwnerBlock        OwnerKind = "block"    // released together with the block, never alone
)

// String names the kind for people: "owner" if the kind is not known.
func (k OwnerKind) String() string {
	if k == "" {
		return "owner"
	}
	return string(k)
}

// DELAction says what the CNI DEL of a sandbox does with the sandbox's addresses.
type DELAction uint8

// The actions of a DEL. NoSandbox is the zero value.
const (
	NoSandbox   DELAction = iota // no sandbox has such addresses, so a DEL leaves them alone
	DELReleases                  // the address ends with its sandbox
	DELKeeps                     // the address outlives its sandbox
)

// allocationTypes has the rules of the library for each type of allocation. A new type needs a row here, and
// one in the table of gc/owner. AtDEL follows from the type's lifecycle in block/types.go. The most
// frequent type comes first.
var allocationTypes = []struct {
	name block.Type
	TypeRules
}{
	// A record that was rebuilt from the report of a pod has WorkloadHandle instead.
	{block.Workload, TypeRules{Owner: OwnerPod, handle: func(o block.Owner) block.HandleID { return SandboxHandle(o.Network, o.ContainerID) }}},
	// After its pod the address belongs to the pod's keeper.
	{block.Sticky, TypeRules{Owner: OwnerPod, handle: block.Owner.StickyHandle}},
	// The node agent forms the handle from the UIDs of the ResourceClaim and the pod.
	{block.DRA, TypeRules{Owner: OwnerPod}},
	// While a VM restarts or migrates, it can be without a pod.
	{block.VM, TypeRules{Owner: OwnerVM, MinGrace: 5 * time.Minute, anywhere: true}},
	{block.LoadBalancer, TypeRules{Owner: OwnerService, anywhere: true, handle: ServiceHandle}},
	{block.IPIPTunnel, TypeRules{Owner: OwnerNode, handle: nodeHandle("ipip-tunnel-addr-")}},
	{block.VXLANTunnel, TypeRules{Owner: OwnerNode, handle: nodeHandle("vxlan-tunnel-addr-")}},
	{block.VXLANV6Tunnel, TypeRules{Owner: OwnerNode, handle: nodeHandle("vxlan-v6-tunnel-addr-")}},
	{block.WireguardTunnel, TypeRules{Owner: OwnerNode, handle: nodeHandle("wireguard-tunnel-addr-")}},
	{block.WireguardV6, TypeRules{Owner: OwnerNode, handle: nodeHandle("wireguard-v6-tunnel-addr-")}},
	{block.Foreign, TypeRules{Owner: OwnerOtherMachine}}, // RecordOtherMachines forms the handle from the address
	{block.WindowsReserved, TypeRules{Owner: OwnerBlock, handle: func(block.Owner) block.HandleID { return WindowsHandle }}},
}

// RulesOf returns the rules of an allocation type, and the zero TypeRules for an unknown type.
func RulesOf(t block.Type) TypeRules {
	for i := range allocationTypes {
		if allocationTypes[i].name == t {
			rules := allocationTypes[i].TypeRules
			rules.AtDEL = delActionOf(t)
			return rules
		}
	}
	return TypeRules{}
}

func delActionOf(t block.Type) DELAction {
	switch {
	case t.EndsWithSandbox():
		return DELReleases
	case t.PassesToNextPod(), t.Migrates():
		return DELKeeps
	}
	return NoSandbox
}

// SandboxOwns reports whether a CNI ADD gave the address to a sandbox and the sandbox's DEL
// releases it. Pods that were adopted without their container ID are no sandboxes.
func SandboxOwns(s block.Slot) bool {
	rules := RulesOf(s.Type)
	return !s.Unknown() && rules.AtDEL == DELReleases && s.Active.ContainerID != "" && s.Handle == rules.handle(s.Active)
}

// nodeHandle forms the handles of addresses that a node has once.
func nodeHandle(prefix string) func(block.Owner) block.HandleID {
	return func(o block.Owner) block.HandleID { return block.HandleID(prefix + o.Node) }
}

// listNodeTypes returns the types of the addresses that belong to a node itself.
func listNodeTypes() (types []block.Type) {
	for _, t := range allocationTypes {
		if t.Owner == OwnerNode {
			types = append(types, t.name)
		}
	}
	return types
}
