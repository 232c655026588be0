// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/history"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// HolderRow is an address in the output of who-has.
type HolderRow struct {
	AddressRow `json:",inline"`
	// Verdict and Reason are the decision of the collector about an allocated address.
	Verdict string `json:"verdict,omitempty"`
	Reason  string `json:"reason,omitempty"`
	Why     string `json:"why"`
	// FreeAt is the end of the cooldown.
	FreeAt string `json:"freeAt,omitempty"`
	// UsedBy are the pods that report the address without owning it.
	UsedBy []PodRow `json:"usedBy,omitempty"`
	// ShownBy are the Services that show the address without owning it, as NAMESPACE/NAME.
	ShownBy []string `json:"shownBy,omitempty"`
	// Advice says how to free an address that the collector will not release by itself.
	Advice string `json:"advice,omitempty"`
	// Warning says that other pods may be unable to reach the address.
	Warning string `json:"warning,omitempty"`
	// ClusterIPOf is the Service that has the address as its ClusterIP, as NAMESPACE/NAME.
	ClusterIPOf string `json:"clusterIPOf,omitempty"`
	// ExternalIPOf are the Services that have the address in spec.externalIPs or from another load balancer.
	ExternalIPOf []string `json:"externalIPOf,omitempty"`
	// NodeIPOf is the node that has the address on one of its own links.
	NodeIPOf string `json:"nodeIPOf,omitempty"`
	// Hosts are the hosts of reservations that have the address. More than one MAC address is a conflict.
	Hosts []MACReservationRow `json:"hosts,omitempty"`
	// SourceDetails is Source in words, and MACDetails is InterfaceMAC with its MAC reservation.
	SourceDetails string `json:"-"`
	MACDetails    string `json:"-"`
	// History has the last owner of a free or cooling address, or the answer for the time of --at.
	History *history.Answer `json:"history,omitempty"`
}

// MACReservationRow is an address of a host in a reservation.
type MACReservationRow struct {
	Reservation string     `json:"reservation"`
	Name        string     `json:"name,omitempty"`
	MAC         string     `json:"mac"`
	Address     netip.Addr `json:"address"`
	Pool        string     `json:"pool,omitempty"`

	AddressSpace      string `json:"addressSpace,omitempty"`
	NamespaceSelector string `json:"namespaceSelector,omitempty"`
	// Holder is the owner of the address, or else a pod or VM with the MAC address. State is that of the holder, and
	// [owners.VMAbsent] without one. Remark says how the cluster differs from the reservation.
	Holder    string `json:"holder,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	State     string `json:"state,omitempty"`
	Remark    string `json:"remark,omitempty"`
}

// NewMACReservationRow returns the row of an entry. s is its address space.
func NewMACReservationRow(e pool.MACEntry, s snapshot.Snapshot) MACReservationRow {
	row := MACReservationRow{Reservation: e.Reservation, Name: e.Name, MAC: e.MAC, Address: e.Addr, AddressSpace: s.AddressSpace, NamespaceSelector: e.NamespaceSelector}
	if i := slices.IndexFunc(s.Pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(e.Addr) }); i >= 0 {
		row.Pool = s.Pools[i].Name
	}
	return row
}

// whyFree is the Why of a free address about which there is nothing more to say.
const whyFree = "The IP is not allocated"

// HolderList is the document of who-has in JSON and YAML.
type HolderList struct {
	Addresses []HolderRow `json:"addresses"`
	MACs      []MACRow    `json:"macs,omitempty"`
	// Unknown says why pods, VMs, keepers or Services could not be read.
	Unknown string `json:"unknown,omitempty"`
	// UsersUnknown says why the pods that use an address without owning it could not be searched for.
	UsersUnknown string `json:"usersUnknown,omitempty"`
	// Collector says that no collector runs, if any of the addresses waits for one.
	Collector string `json:"collector,omitempty"`
}

// NewHolderRow returns the row of who-has for a place.
func NewHolderRow(s snapshot.Snapshot, at snapshot.Place, j owners.Judgement) HolderRow {
	s = s.In(at.AddressSpace)
	r := HolderRow{AddressRow: PlaceRow(s, at)}
	switch r.State {
	case snapshot.StateAllocated:
		verdict, reason := j.Classify(at.AddressSpace, at.Block.CIDR, at.Addr, at.Slot)
		r.Verdict = verdict.String()
		r.Reason = string(reason)
		r.Why = j.DescribeReason(reason, at.Addr, at.Slot)
		r.addOwnerState(at.Slot, j, verdict, reason)
		r.addRelease(at.Slot, j, verdict, reason)
		r.Warning = WarnOfBroadcast(at)
	case snapshot.StateCooling:
		r.FreeAt = output.Time(at.Slot.FreeAt(s.Settings().IPCooldown))
		r.Why = "The IP was released, and is free again at " + r.FreeAt
	case snapshot.StateReserved:
		r.Why = "The IP is never allocated automatically: " + at.ReservedBy(s.Reserved())
	case snapshot.StateUnmanaged:
		r.Why = "The IP is in no pool"
	default:
		r.Why = whyFree
		r.addClosedBlock(s, at, j.Program)
	}
	for i, host := range pool.ListEntriesOfAddr(s.Reservations, at.Addr) {
		r.Hosts = append(r.Hosts, NewMACReservationRow(host, s))
		if i == 0 && r.State == snapshot.StateReserved {
			r.Why = whyFree
		}
		r.AddReason("It is reserved for " + host.String())
	}
	return r
}

// addClosedBlock says so if a free address is in a block that a node of a cluster has lost.
func (r *HolderRow) addClosedBlock(s snapshot.Snapshot, at snapshot.Place, program problem.Program) {
	if s.Embedded || !at.Block.Affinity.IsZero() {
		return
	}
	for _, a := range s.Affinities {
		if k := a.Key; k.CIDR.Contains(at.Addr) && k.Owner.Type == block.HostAffinity && a.State == datastore.Confirmed {
			r.AddReason(fmt.Sprintf("A pod may have it all the same: the records of block %s are lost, so it is closed until node %s records it again", k.CIDR, k.Owner.Name))
			r.Advice = fmt.Sprintf(`Run "%s check", which says what opens the block.`, program)
		}
	}
}

// addRelease says when a leaked address will be released, or how to free the address of a dead node.
func (r *HolderRow) addRelease(s block.Slot, j owners.Judgement, verdict gc.Verdict, reason owner.Reason) {
	if reason == owner.NodeSilent && r.Node != "" {
		r.Advice = "Make sure that the machine is off. Then this command frees the IP: " +
			"kubectl taint node " + plaintext.Argument(r.Node) + " node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
	}
	waitsForGrace := verdict == gc.Candidate && reason != owner.SiblingIsInUse
	if !waitsForGrace || j.Collector.Presence != owner.Present {
		return
	}
	// Only the collector knows when the grace period began, so no time of day can be given.
	r.AddReason("That time counts from when the running collector first saw the leak")
	if reason == owner.OwnerGone && s.Active.HasPod() && s.Type.EndsWithSandbox() {
		r.AddReason("The node releases the IP sooner if it gets the pod's CNI DEL, or sees that its sandbox is gone")
	}
}

// WarnOfBroadcast returns a warning if a pod has the last address of an IPv4 pool.
func WarnOfBroadcast(at snapshot.Place) string {
	cidr := at.Pool.Spec.CIDR
	isLast := at.Addr.Is4() && pool.Role(cidr, at.Addr) != "" && at.Addr != cidr.Addr()
	if !isLast || len(at.Slot.Sandboxes()) == 0 {
		return ""
	}
	return fmt.Sprintf("This is the broadcast address of pool %s (%s). Other pods of the pool cannot reach it, unless the network has the mask \"host\". "+
		"Add %s/32 to an IPReservation, and recreate the pod.", at.Pool.Name, cidr, at.Addr)
}

// AddReason appends a sentence to Why.
func (r *HolderRow) AddReason(sentence string) {
	r.Why = strings.TrimSuffix(r.Why, ".") + ". " + sentence
}

// SetNode says that a node has the address.
func (r *HolderRow) SetNode(name string) {
	r.NodeIPOf = name
	r.AddReason("It is the address of node " + name)
}

// AddUsers adds the pods that use the address without owning it. If one of users has hostNetwork, the address is
// that of its node, and AddUsers says only that.
func (r *HolderRow) AddUsers(users []ownerlookup.Pod, program problem.Program) {
	for _, u := range users {
		if u.HostNetwork {
			r.SetNode(u.Node)
			return
		}
	}
	for _, u := range users {
		isOwner := r.State == snapshot.StateAllocated && u.Namespace == r.Namespace && u.Name == r.Pod
		if !isOwner {
			r.UsedBy = append(r.UsedBy, PodRow{Namespace: u.Namespace, Pod: u.Name, PodUID: u.UID, Node: u.Node})
			r.AddReason(fmt.Sprintf("It is used by pod %s/%s on node %s", u.Namespace, u.Name, u.Node))
			if r.State != snapshot.StateUnmanaged { // check reports only addresses of pools
				r.AddReason(fmt.Sprintf(`The IP is not recorded for that pod; run "%s check"`, program))
			}
		}
	}
}

// AddWithheld replaces AddUsers for a withheld address. Its arguments are the results of owners.Lookup.ExplainWithheld.
func (r *HolderRow) AddWithheld(pods []block.Owner, why, advice string) {
	if r.State == snapshot.StateReserved {
		r.Why = whyFree
	}
	r.AddReason(why)
	r.Advice = strings.TrimSpace(advice + " " + r.Advice)
	for _, p := range pods {
		r.UsedBy = append(r.UsedBy, PodRow{Namespace: p.Namespace, Pod: p.Pod, PodUID: p.PodUID, Node: p.Node})
	}
}

// ShortContainerID cuts a container ID to the length that container runtimes print.
func ShortContainerID(id string) string {
	if strings.HasPrefix(id, "netns-") { // The owners of recovered addresses differ only at the end.
		return id
	}
	const shown = 12
	if len(id) > shown {
		return id[:shown]
	}
	return id
}
