// SPDX-License-Identifier: Apache-2.0

package owner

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
	Superseded                  // exists, and reports a newer address; only Scan finds this, an OwnerLookup never returns it

	// Stuck: a pod is gone, but the agent of its Ready node reports that its sandbox runs. an OwnerLookup never returns it, see gc.PresenceOfPod.
	Stuck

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
	case Stuck:
		return "gone, but its sandbox runs"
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
