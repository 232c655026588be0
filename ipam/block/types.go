// SPDX-License-Identifier: Apache-2.0

package block

// Type says what an allocation is for. A value this version does not know is
// kept as it is and counts as a live owner (INV-2).
type Type string

// The allocation types of the data model.
const (
	Workload        Type = "workload"
	VM              Type = "vm"
	Sticky          Type = "sticky"
	IPIPTunnel      Type = "ipipTunnelAddress"
	VXLANTunnel     Type = "vxlanTunnelAddress"
	VXLANV6Tunnel   Type = "vxlanV6TunnelAddress"
	WireguardTunnel Type = "wireguardTunnelAddress"
	WireguardV6     Type = "wireguardV6TunnelAddress"
	LoadBalancer    Type = "loadBalancer"
	WindowsReserved Type = "windowsReserved"
	Foreign         Type = "foreign" // a machine that Allod does not manage has answered a probe for the address
	DRA             Type = "dra"     // a pod's network device from Dynamic Resource Allocation
)

// lifecycle says how an address relates to sandboxes. Code that serves all types asks for the lifecycle and
// not for the type, so a new type gets its behaviour from its row in Type.lifecycle.
type lifecycle uint8

const (
	withoutSandbox lifecycle = iota // Services, tunnels, DRA devices and unknown types (INV-2)
	endsWithSandbox
	passesToNextPod
	migrates
	endsWithBlock // the address does not keep its block in use, and is released when the host gives the block up
)

// lifecycle is the table of the lifecycles.
func (t Type) lifecycle() lifecycle {
	switch t {
	case Workload:
		return endsWithSandbox
	case Sticky:
		return passesToNextPod
	case VM:
		return migrates
	case WindowsReserved, Foreign:
		return endsWithBlock
	default:
		return withoutSandbox
	}
}

// EndsWithSandbox reports whether an address of this type belongs to one sandbox, whose DEL releases it.
func (t Type) EndsWithSandbox() bool { return t.lifecycle() == endsWithSandbox }

// PassesToNextPod reports whether an address of this type has one pod at a time, and waits for the next
// one, which may run on another node. Meanwhile the slot names the last pod, but no sandbox and no node.
func (t Type) PassesToNextPod() bool { return t.lifecycle() == passesToNextPod }

// Migrates reports whether an address of this type can move to another node while it is in use. During the
// move it has two sandboxes, the active and the alternate owner. It stays allocated without any.
func (t Type) Migrates() bool { return t.lifecycle() == migrates }

// OfVM reports whether the address is allocated to a VM that can be looked up. Users of the library
// may write the type without the UID of a VM; such an owner is unknown (INV-2).
func (s Slot) OfVM() bool {
	return s.State == Allocated && s.Type == VM && s.Active.VMUID != "" && !s.Unknown()
}

// OfService reports whether the address is allocated to a Service or a sharing group. Users of the
// library may write the type without either; such an owner is unknown (INV-2).
func (s Slot) OfService() bool { return s.State == Allocated && s.namesService() && !s.Unknown() }

func (s Slot) namesService() bool {
	return s.Type == LoadBalancer && (s.Active.ServiceUID != "" || s.Active.SharingKey != "")
}

// IsForeign reports whether the address is recorded for another machine, a machine that has answered a probe.
func (s Slot) IsForeign() bool { return s.State == Allocated && s.Type == Foreign && !s.Unknown() }

// IsSticky reports whether the address is allocated to a pod and its keeper. Users of the library may
// write the type without a keeper; such an owner is unknown (INV-2).
func (s Slot) IsSticky() bool {
	return s.State == Allocated && s.Type == Sticky && s.Active.Keeper != "" && !s.Unknown()
}

// Retained reports whether a sticky address waits for its next pod. The slot still names the last pod.
func (s Slot) Retained() bool { return s.IsSticky() && s.Active.Node == "" }

// Outlives reports whether the address stays allocated when its pod ends: it is sticky, or a VM's.
func (s Slot) Outlives() bool { return s.IsSticky() || s.OfVM() }

// appendLookupKeys appends the sticky handle and the VM key of s, where it has them. They become
// [Labels].Sticky, by which a pod on any node finds the address.
func (s Slot) appendLookupKeys(keys []HandleID) []HandleID {
	if h := s.StickyHandle(); h != "" {
		keys = append(keys, h)
	}
	if s.OfVM() {
		keys = append(keys, s.Active.VMKey())
	}
	return keys
}
