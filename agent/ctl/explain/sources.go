// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file says which row of choice.Decide gives an interface its IP. No record has the row, so it is decided again from
// the present facts.

// nextStart is what a new start would give to an interface whose request is not refused.
type nextStart struct {
	facts    choice.InterfaceFacts
	decision choice.Decision // zero if it refuses a kept IP
	refusal  *choice.Refusal
}

// predictNextStart asks the packages that serve the ADD what they would know about the interface's addresses.
func (k requestCase) predictNextStart(i interfaceCase) (start nextStart) {
	r := ipam.Request{Request: i.request.Request, Owner: serve.OwnerOf(i.request.Sent.Attachment, i.request.Sent.Pod)}
	r.Owner.PodUID, r.Owner.ContainerID = "next", "next"
	var kept []ipam.Located
	for _, at := range i.places {
		if at.Slot.Outlives() {
			kept = append(kept, ipam.Located{Allocation: ipam.Allocation{Addr: at.Addr, Attributes: ipam.Attributes{Slot: at.Slot}}, Pool: at.Pool})
			r.Owner.Keeper = at.Slot.Active.Keeper // A webhook adds a VM's IPAMClaim to each launcher, so the template lacks it.
		}
	}
	switch space := k.s.In(r.AddressSpace); {
	case i.request.Meta.Launcher != nil:
		start.facts = vmipam.DescribeNextStart(r, *i.request.Meta.Launcher, kept, k.s.Settings(), space.Pools, space.Reservations)
	case i.request.IsSticky:
		start.facts = r.DescribeNextStart(kept, space.Pools, space.Reservations)
	default:
		start.facts.Request = r.Request
	}
	var err error
	start.decision, err = choice.Decide(start.facts)
	start.refusal, _ = errors.AsType[*choice.Refusal](err)
	return start
}

// wouldFind reports whether the record of an address passes to the next pod.
func (s nextStart) wouldFind(addr netip.Addr) bool {
	return !s.facts.LacksPersistence() && slices.ContainsFunc(s.facts.Held, func(h choice.Held) bool { return h.Addr == addr })
}

// findIP returns the IP of the decision that is addr, or else one of the same family. It is zero if there is none.
func (s nextStart) findIP(addr netip.Addr) (found choice.IP) {
	for _, ip := range s.decision.IPs {
		if ip.Addr == addr {
			return ip
		}
		if ip.Family == pool.FamilyOf(addr) {
			found = ip
		}
	}
	return found
}

// findSource returns the row that gives the interface its address, or "" if a new start would not.
func (k requestCase) findSource(i interfaceCase, at snapshot.Place) choice.Source {
	if awaitsGuest := k.ownerAt(at).MigrationUID != "" && at.Slot.Alternate.HasPod(); awaitsGuest {
		return choice.Guest
	}
	if i.refusal != "" {
		return ""
	}
	start := k.predictNextStart(i)
	ip := start.findIP(at.Addr)
	if ip.Addr == at.Addr || (ip.Source == choice.Automatic && !start.wouldFind(at.Addr) && k.isPossibleByChance(i.request, at)) {
		return ip.Source
	}
	return ""
}

// isPossibleByChance reports whether an address lies in the pools and ranges from which r gets an automatic one.
func (k requestCase) isPossibleByChance(r podrequest.Request, at snapshot.Place) bool {
	request := r.ToPermit(pool.FamilyOf(at.Addr))
	request.Pools, request.HadRequested = k.s.In(at.AddressSpace).Pools, true // a Manual pool must be named
	return request.Judge(at.Pool, at.Addr, permit.Kept).Outcome == permit.Granted
}

func isRowOf(row view.HolderRow, at snapshot.Place) bool {
	return row.Address == at.Addr.String() && row.AddressSpace == at.AddressSpace
}

// addSource sets the source and the MAC address in a row, if one of the interfaces has its address.
func (k requestCase) addSource(row *view.HolderRow, interfaces []interfaceCase) {
	for _, i := range interfaces {
		for _, at := range i.places {
			if isRowOf(*row, at) {
				// An annotation or a MAC reservation that names the IP is a fact. Any other source is a prediction.
				source := k.findSource(i, at)
				if i.whyUnknown == "" || source == choice.Named || source == choice.Reserved || source == choice.Guest {
					row.Source, row.SourceDetails = source, describeSource(source, i.request)
				}
				k.addMAC(row, i.request.Sent.IfName, at)
			}
		}
	}
}

// describeSource returns the words for a row of choice.Decide.
func describeSource(source choice.Source, r podrequest.Request) string {
	switch source {
	case choice.Guest:
		return "taken over from the running guest, in a migration"
	case choice.Named:
		return "requested by " + describeNaming(r)
	case choice.Reserved:
		return "reserved for its MAC address " + r.MAC
	case choice.Kept:
		return "kept for this interface"
	case choice.Spare:
		return "left over from another interface of the same owner"
	case choice.Automatic:
		if r.Has(choice.Reserved) { // By names the reservation for the other family
			return "chosen automatically"
		}
		return "chosen automatically" + output.Prefixed(" from the pools in ", r.By)
	}
	return "assigned earlier; a new start would not get this IP"
}

// describeNaming returns the annotation in which r names its addresses.
func describeNaming(r podrequest.Request) string {
	for _, asked := range podrequest.ListAllStatic(r.Sent.Pod.Name, r.Meta) {
		if r.IsFixed(asked.Addr) && strings.Contains(r.By, asked.By) {
			return asked.By
		}
	}
	return "the annotation for Multus"
}

// OfferedIP is an IP that the rehearsal of a waiting pod has got. An automatic one is only an example.
type OfferedIP struct {
	Address netip.Addr    `json:"address"`
	Source  choice.Source `json:"source"`

	details string // the source in words
}

// listOffered returns the IPs that the rehearsal has got.
func (a addResult) listOffered() (offered []OfferedIP) {
	if a.err != nil {
		return nil
	}
	for _, got := range a.assigned.All() {
		offered = append(offered, OfferedIP{Address: got.Addr, Source: got.Source, details: describeSource(got.Source, a.request)})
	}
	return offered
}
