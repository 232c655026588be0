// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"net/netip"

	"github.com/allod/allod/ipam/block"
)

// Presence says whether an owner or a node exists. The zero value is Unknown.
type Presence uint8

// The presences. Only Absent, Superseded and Unplugged mean that an address has no owner (INV-2).
const (
	Unknown     Presence = iota // the cache is not in sync, or the kind of owner is not known
	Present                     // exists, and the address is its own
	Terminating                 // is being deleted, and is still an owner
	Unreported                  // exists, and reports other addresses of the family than this one
	NodeBound                   // a static pod that the API server does not list; it exists as long as its node
	Absent                      // is gone or finished, or another pod has its name
	Superseded                  // exists, and reports a newer address; only Scan finds this, Facts never return it

	// Of nodes only:
	Silent       // not Ready: pods that are gone from the API server may still run there
	OutOfService // the kubelet does not answer, and an operator says that the machine is off

	// Of VMs and sticky addresses only:

	Unplugged // the guest, or a later pod with the same name, runs without the address
	Waiting   // no pod has the address, and its keeper keeps it for the next one
)

func (p Presence) String() string {
	switch p {
	case Present:
		return "present"
	case Terminating:
		return "terminating"
	case Unreported:
		return "present, reports another address"
	case NodeBound:
		return "a static pod, not shown"
	case Absent:
		return "absent"
	case Superseded:
		return "present, has a newer address"
	case Silent:
		return "not ready"
	case OutOfService:
		return "out of service"
	case Unplugged:
		return "running without the address"
	case Waiting:
		return "kept for the next pod"
	}
	return "unknown"
}

// Holder is the owner that an allocation records, with the address.
type Holder struct {
	Type block.Type // "" if the record cannot be read
	block.Owner
	Addr netip.Addr
}

// HolderOf returns the holder of an allocated address.
func HolderOf(a netip.Addr, s block.Slot) Holder {
	if s.Unknown() {
		return Holder{Addr: a}
	}
	return Holder{Type: s.Type, Owner: s.Active, Addr: a}
}

// Facts tells from memory which nodes and owners exist. A pass asks about every allocation, from
// one goroutine, so Facts must not do I/O.
//
// The UID identifies a pod: if another pod has its name, the pod is Absent (case D2). If the record
// has no UID, the name decides. A finished pod is Absent (case R10). The API server does not know
// the UID of a static pod; while no mirror pod carries this UID, the pod is NodeBound (case S6).
type Facts interface {
	Node(name string) Presence
	// Owners returns the presence of each holder. A pass asks about a whole block at once, because
	// most of the time is spent waiting for memory, and the lookups of one call wait together.
	Owners(of ...Holder) []Presence
}

// Each implements Facts.Owners with a function that answers for one holder.
func Each(of []Holder, owner func(Holder) Presence) []Presence {
	is := make([]Presence, len(of))
	for i, h := range of {
		is[i] = owner(h)
	}
	return is
}

// LiveFacts asks the API server, right before an address is released. With an error, which says
// why there is no answer, the Presence is Unknown. Methods are safe for concurrent use.
type LiveFacts interface {
	Node(ctx context.Context, name string) (Presence, error)
	Owner(ctx context.Context, h Holder) (Presence, error)
}
