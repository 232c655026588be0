// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Young is the age up to which a lease without a sandbox counts as an ADD under way (case X11). A runtime
// does not list a sandbox while it is being made, and the kubelet allows four minutes for that.
const Young = 10 * time.Minute

// Sandbox is a sandbox that the container runtime knows.
type Sandbox struct {
	Ready                  bool // false: it has stopped, and its DEL may still come
	Namespace, Pod, PodUID string
}

// Pod is a Pod object of the node.
type Pod struct {
	Namespace, Name string
	UID             string // as its sandboxes have it
	HasEnded        bool   // it has succeeded or failed
	IsTerminating   bool
	Addrs           []netip.Addr // none unless it runs on the pod network, and is not being deleted
}

// NetworkFacts has both sides of one network on one node. Sandboxes and Pods must be read after Leases and
// Held: then an owner that they lack has ended, or is still being made.
type NetworkFacts struct {
	Node, NodeUID string
	Network       Network
	// OtherNetworks are the names of the host's other networks, whose leases and allocations are not this network's
	// even in its subnet. Any further name may be a former name of this network. It is nil on a cluster.
	OtherNetworks []string
	// SharesSubnet is set if one of the other networks uses a subnet of this one.
	SharesSubnet bool
	// The leases are the truth while State is Waiting, else Allod's records.
	State     migrations.State
	Leases    []Lease            // also those in the directories of other networks
	Held      []ipam.Allocation  // of the node, in any pool
	Sandboxes map[string]Sandbox // by container ID
	Pods      []Pod
	HasCRIO   bool
	// Complete is set if Sandboxes also has the containers that are being created. That is so on a host
	// without a cluster.
	Complete bool
	// Interfaces has the addresses of the host's interfaces, each with its place. It is nil on a cluster.
	Interfaces map[netip.Addr]string
	Now        time.Time
}

// Use is an address of the network with a live owner.
type Use struct {
	Addr  netip.Addr
	Owner block.Owner
}

// The values of migrations.Difference.Conflict.
const (
	conflicting = true
	harmless    = false
)

// Comparison is the result of [NetworkFacts.Compare].
type Comparison struct {
	Uses    []Use // by address
	Booked  int   // the uses that Allod has recorded
	Guessed int   // the uses that may be an ADD under way, or a leftover
	// Ownerless are addresses of interfaces that neither side could record.
	Ownerless []netip.Addr
	// Lent are the addresses in the network's spans that Allod has allocated to other networks.
	Lent        []Use
	Differences []migrations.Difference
}

// Compare finds the addresses in use, and those on which host-local and Allod disagree. It starts from the records
// of the side that serves, and adds the running sandboxes that these records lack. Then it checks each address for
// a second owner and against the ranges. Last it reports addresses of interfaces that have no known owner.
func (f NetworkFacts) Compare() (c Comparison) {
	differs := func(a netip.Addr, conflict bool, format string, args ...any) {
		c.Differences = append(c.Differences, migrations.Difference{Part: f.Node, Addr: a, What: fmt.Sprintf(format, args...), Conflict: conflict})
	}
	uses := f.recordedUses()
	if f.State == migrations.Waiting {
		uses = f.leasedUses(differs)
	}
	for _, u := range f.unrecordedUses(uses) {
		uses = append(uses, u)
		if f.State == migrations.Waiting {
			differs(u.Addr, harmless, "%s has it, and host-local has no file for it; the migration records it", u)
		} else {
			differs(u.Addr, conflicting, "%s has it, and Allod has not recorded it; repeat the migration, which records it, or during the finish delete that pod or container", u)
		}
	}
	slices.SortStableFunc(uses, func(a, b Use) int { return a.Addr.Compare(b.Addr) })
	for i, u := range uses {
		r, inRange := f.Network.RangeWith(u.Addr)
		switch {
		case i > 0 && uses[i-1].Addr == u.Addr:
			differs(u.Addr, conflicting, "both %s and %s have it; delete one of them", uses[i-1], u)
			continue
		case !inRange:
			differs(u.Addr, conflicting, "%s has it, and it is outside the network's present ranges; delete that pod or container, so that it gets a new address", u)
			continue
		case r.Gateway == u.Addr:
			differs(u.Addr, conflicting, "%s has the gateway's address; delete that pod or container, so that it gets a new address", u)
		case u.isGuessed():
			c.Guessed++
			differs(u.Addr, harmless, "the runtime does not know %s, which may be starting; the address counts as in use", u)
		}
		c.Uses = append(c.Uses, u)
		if h, _ := f.allocationOf(u.Addr); h.Active.Attachment() == u.Owner.Attachment() {
			c.Booked++
		}
	}
	recorded, leased := f.usesOfOtherNetworks()
	for _, u := range recorded {
		if hasAddress(c.Uses, u.Addr) {
			differs(u.Addr, conflicting, "%s of network %s has it too; end one of the two containers", u, u.Owner.Network)
		}
		if f.Network.HandsOut(u.Addr) {
			c.Lent = append(c.Lent, u)
		}
	}
	for _, u := range leased {
		mayBeGivenTwice := f.Network.HandsOut(u.Addr) || hasAddress(c.Uses, u.Addr)
		if mayBeGivenTwice && !hasAddress(recorded, u.Addr) {
			differs(u.Addr, conflicting, "%s of network %s has it, and it belongs to this network; stop and remove that container", u, u.Owner.Network)
		}
	}
	known := slices.Concat(c.Uses, recorded, leased)
	for _, a := range slices.SortedFunc(maps.Keys(f.Interfaces), netip.Addr.Compare) {
		r, inRange := f.Network.RangeWith(a)
		if !inRange || a == r.Gateway || hasAddress(known, a) {
			continue
		}
		if r.Usable().Contains(a) {
			c.Ownerless = append(c.Ownerless, a)
			differs(a, conflicting, "an interface in %s has it, and neither side knows its owner; stop and remove that container", f.Interfaces[a])
		}
	}
	return c
}

// usesOfOtherNetworks returns the allocations of the host's other networks. Before the migration it also returns the
// leases of their running containers, which Allod cannot know.
func (f NetworkFacts) usesOfOtherNetworks() (recorded, leased []Use) {
	for _, h := range f.Held {
		if f.isOtherNetwork(h.Active.Network) {
			recorded = append(recorded, Use{h.Addr, h.Active})
		}
	}
	for _, l := range f.Leases {
		isLive := f.isOtherNetwork(l.Network) && f.Sandboxes[l.ContainerID].Ready
		if isLive && f.State == migrations.Waiting {
			leased = append(leased, Use{l.Addr, block.Owner{Network: l.Network, ContainerID: l.ContainerID}})
		}
	}
	return recorded, leased
}

func (f NetworkFacts) isOtherNetwork(name string) bool { return slices.Contains(f.OtherNetworks, name) }

// isOfOtherNetwork reports whether an allocation belongs to another network of the host. One that the plugin has
// recovered from an interface does not name its network, so in a shared subnet its address decides.
func (f NetworkFacts) isOfOtherNetwork(h ipam.Allocation) bool {
	switch {
	case f.isOtherNetwork(h.Active.Network):
		return true
	case h.Active.Network == f.Network.Name || !f.SharesSubnet:
		return false
	}
	isLeased := slices.ContainsFunc(f.Leases, func(l Lease) bool { return l.Addr == h.Addr && l.Network == f.Network.Name })
	return !isLeased && !f.Network.HandsOut(h.Addr)
}

func (u Use) String() string {
	if u.Owner.Pod != "" {
		return "pod " + u.Owner.PodName()
	}
	return fmt.Sprintf("container %.12s", u.Owner.ContainerID)
}

// leasedUses returns host-local's leases that may have a live owner. It calls differs for each other lease of the
// network.
func (f NetworkFacts) leasedUses(differs func(netip.Addr, bool, string, ...any)) (uses []Use) {
	for _, l := range f.Leases {
		s, listed := f.Sandboxes[l.ContainerID]
		_, inRange := f.Network.RangeWith(l.Addr)
		u := Use{l.Addr, f.ownerOf(l.ContainerID, l.IfName)}
		mayHaveSandbox := listed || f.isYoung(l)
		switch {
		case f.isOtherNetwork(l.Network):
			continue
		case l.Network != f.Network.Name: // the network may have had that name before
			isDuplicate := slices.Contains(uses, u) || f.hasLease(u)
			if s.Ready && inRange && !isDuplicate {
				uses = append(uses, u)
			}
		case s.Ready, inRange && mayHaveSandbox:
			uses = append(uses, u)
		default:
			differs(l.Addr, harmless, "host-local has a file for a sandbox that no longer exists; the migration leaves the address free")
		}
	}
	return uses
}

// recordedUses returns the allocations that may have a live owner.
func (f NetworkFacts) recordedUses() (uses []Use) {
	for _, h := range f.sandboxAllocations() {
		u := Use{h.Addr, h.Active}
		if !f.mayBeInUse(u) {
			continue
		}
		if u.isGuessed() { // the runtime may know the sandbox by now
			u.Owner = f.ownerOf(u.Owner.ContainerID, u.Owner.IfName)
		}
		uses = append(uses, u)
	}
	return uses
}

// mayBeInUse reports whether the owner of an allocation may still use the address.
func (f NetworkFacts) mayBeInUse(u Use) bool {
	s, listed := f.Sandboxes[u.Owner.ContainerID]
	l, leased := f.leaseOf(u)
	// While the state is Closed a DEL goes to host-local, so a missing lease proves the DEL.
	hadDEL := f.State == migrations.Closed && !leased
	switch {
	case listed: // the runtime knows the sandbox
		return s.Ready || !hadDEL
	case u.Owner.ContainerID == "" && f.readySandboxOf(u.Owner.PodUID) != "":
		return true
	case f.Complete || !u.Owner.HasPod() || u.isGuessed():
		return leased && f.isYoung(l) // its ADD may be under way
	case u.Owner.Pod != "": // the address counts as long as the Pod object exists
		return slices.ContainsFunc(f.Pods, func(p Pod) bool { return p.Namespace == u.Owner.Namespace && p.Name == u.Owner.Pod })
	}
	return !hadDEL // a container that is no pod (INV-2)
}

// unrecordedUses returns the addresses of running sandboxes that are not in known. It finds them in the status of
// pods. Once host-local is closed it also looks in the leases, which help if the store has lost records.
func (f NetworkFacts) unrecordedUses(known []Use) (uses []Use) {
	for _, l := range f.Leases {
		_, inRange := f.Network.RangeWith(l.Addr)
		isOfNetwork := inRange && l.Network == f.Network.Name
		if f.State == migrations.Waiting || !isOfNetwork || !f.Sandboxes[l.ContainerID].Ready {
			continue
		}
		u := Use{l.Addr, f.ownerOf(l.ContainerID, l.IfName)}
		ownerHasAnother := slices.ContainsFunc(known, func(o Use) bool {
			return o.Addr.Is4() == u.Addr.Is4() && o.Owner.Attachment() == u.Owner.Attachment()
		})
		if !hasAddress(known, l.Addr) && !ownerHasAnother {
			uses = append(uses, u)
		}
	}
	return append(uses, f.reportedUses(slices.Concat(known, uses))...)
}

// reportedUses returns the addresses that are known only from the status of a running pod (case X18). A pod's
// status can be outdated, so it counts only if known has no address of that family for the pod.
func (f NetworkFacts) reportedUses(known []Use) (uses []Use) {
	type podName struct{ namespace, name string }
	readySandbox := map[podName]string{}
	for id, s := range f.Sandboxes {
		if s.Ready {
			pod := podName{s.Namespace, s.Pod}
			readySandbox[pod] = max(readySandbox[pod], id) // the same choice in every run, if a pod has two
		}
	}
	for _, p := range f.Pods {
		id, isRunning := readySandbox[podName{p.Namespace, p.Name}]
		if !isRunning {
			continue
		}
		for _, a := range p.Addrs {
			_, inRange := f.Network.RangeWith(a)
			isSamePodAndFamily := func(u Use) bool {
				return u.Addr.Is4() == a.Is4() && u.Owner.Namespace == p.Namespace && u.Owner.Pod == p.Name
			}
			if inRange && !slices.ContainsFunc(known, isSamePodAndFamily) {
				uses = append(uses, Use{a, f.ownerOf(id, firstInterface)})
			}
		}
	}
	return uses
}

// ownerOf returns the owner in the form that an ADD records, so that a DEL and the sweep find it.
func (f NetworkFacts) ownerOf(containerID, ifName string) block.Owner {
	s, listed := f.Sandboxes[containerID]
	o := block.Owner{
		Network: f.Network.Name, ContainerID: containerID, IfName: ifName, Node: f.Node,
		Namespace: s.Namespace, Pod: s.Pod, PodUID: s.PodUID,
	}
	if !listed {
		o.NodeUID = f.NodeUID // marks the owner as guessed, see isGuessed
	}
	return o
}

// isGuessed reports whether the owner of u comes from a recent lease whose sandbox the runtime did not list. Such
// an owner is marked by a NodeUID, which no ADD records. No collector can judge it, so the move must complete or
// release its allocation.
func (u Use) isGuessed() bool { return u.Owner.NodeUID != "" }

// isYoung reports whether the ADD of a lease may still be under way. A time in the future counts as young,
// because the clock may have been set back.
func (f NetworkFacts) isYoung(l Lease) bool {
	return l.ContainerID != "" && f.Now.Sub(l.Written) < Young
}

// leaseOf returns the lease of a use in the network's own directory.
func (f NetworkFacts) leaseOf(u Use) (Lease, bool) {
	i := slices.IndexFunc(f.Leases, func(l Lease) bool {
		return l.Addr == u.Addr && l.Network == f.Network.Name && l.ContainerID == f.leaseID(u)
	})
	if i < 0 {
		return Lease{}, false
	}
	return f.Leases[i], true
}

func (f NetworkFacts) hasLease(u Use) bool {
	_, ok := f.leaseOf(u)
	return ok
}

// leaseID returns the container ID to write into a lease. It falls back on the pod's running sandbox and then on its
// UID, because an agent that cannot reach the runtime records no container ID.
func (f NetworkFacts) leaseID(u Use) string {
	if u.Owner.ContainerID != "" {
		return u.Owner.ContainerID
	}
	return cmp.Or(f.readySandboxOf(u.Owner.PodUID), u.Owner.PodUID)
}

// sandboxAllocations returns the allocations of pods and VMs in the network's ranges, except those of other networks.
func (f NetworkFacts) sandboxAllocations() []ipam.Allocation {
	return slices.DeleteFunc(slices.Clone(f.Held), func(h ipam.Allocation) bool {
		_, inRange := f.Network.RangeWith(h.Addr)
		isOwn := inRange && !f.isOfOtherNetwork(h)
		return !isOwn || ipam.RulesOf(h.Type).AtDEL == ipam.NoSandbox
	})
}

func (f NetworkFacts) allocationOf(a netip.Addr) (ipam.Allocation, bool) {
	i := slices.IndexFunc(f.Held, func(h ipam.Allocation) bool { return h.Addr == a })
	if i < 0 {
		return ipam.Allocation{}, false
	}
	return f.Held[i], true
}

// LastOwners returns the container that got each address last. While the state is Waiting, the network's
// leases win over Allod's records; afterwards the records win. The network's own leases always win over
// those of other networks.
func (f NetworkFacts) LastOwners() map[netip.Addr]string {
	owners := map[netip.Addr]string{}
	for _, l := range f.Leases {
		if l.Network == f.Network.Name || owners[l.Addr] == "" {
			owners[l.Addr] = l.ContainerID
		}
	}
	for _, h := range f.Held {
		if f.State != migrations.Waiting || owners[h.Addr] == "" {
			owners[h.Addr] = h.Active.ContainerID
		}
	}
	return owners
}
