// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// Finding is one complaint.
type Finding struct {
	Code     Code
	Severity Severity
	Object   string          // kind and name, "block 10.64.0.64/29"
	Subject  problem.Subject // Object as values
	What     string
	Why      string
	Action   problem.Text
	// Manifest is the YAML that Action says to apply, or "".
	Manifest string

	// AddressSpace is the address space of the object, "" for the default space.
	AddressSpace string

	// Addr is the address that a finding of [Owners] is about. A missing node has none.
	Addr netip.Addr
	// Allocation is the allocation of that address, if there is one.
	Allocation *snapshot.Place
	// Reason is the reason of gc.Classify for a leaked address.
	Reason owner.Reason
	// UsedBy is the pod that uses the address without having it.
	UsedBy *block.Owner

	users []block.Owner // the pods that use the address at the same time
}

// Holders returns the owners whose existence decided about a finding of [Owners].
// For a node the holder has only the name of the node.
func (f Finding) Holders() []owner.Holder {
	if f.Code == NodeMissing {
		return []owner.Holder{{Owner: block.Owner{Node: f.Subject.Name}}}
	}
	var out []owner.Holder
	if at := f.Allocation; at != nil {
		out = gc.HoldersOf(at.Addr, at.Slot)
	}
	if f.UsedBy != nil {
		out = append(out, owner.Holder{Type: block.Workload, Addr: f.Addr, Owner: *f.UsedBy})
	}
	for _, o := range f.users {
		out = append(out, owner.Holder{Type: block.Workload, Addr: f.Addr, Owner: o})
	}
	return out
}

// AdvisesRestart reports whether the action is to restart a pod. Such an action also says how VMs and sticky pods get
// a new address, if the audited snapshot has any.
func (f Finding) AdvisesRestart() bool { return kinds[f.Code].restarts }

// ownerKind returns the kind of owner of the finding's allocation. Without an allocation the kind is unknown.
func (f Finding) ownerKind() *owner.Kind {
	if f.Allocation == nil {
		return owner.KindOf("")
	}
	return owner.KindOf(f.Allocation.Slot.Type)
}

// Momentary reports whether any of the findings is a contradiction between several objects. Such a finding may be
// false, because the objects are not read at one moment.
func Momentary(found []Finding) bool {
	return slices.ContainsFunc(found, func(f Finding) bool { return !kinds[f.Code].lasting })
}

// Lasting returns the findings of now that can be trusted: the faults of single objects, and the contradictions
// between objects that an earlier audit has found too.
func Lasting(now, earlier []Finding) []Finding {
	type finding struct {
		code          Code
		object, space string
	}
	seen := make(map[finding]bool, len(earlier))
	for _, f := range earlier {
		seen[finding{f.Code, f.Object, f.AddressSpace}] = true
	}
	return slices.DeleteFunc(slices.Clone(now), func(f Finding) bool {
		isTrusted := kinds[f.Code].lasting || seen[finding{f.Code, f.Object, f.AddressSpace}]
		return !isTrusted
	})
}
