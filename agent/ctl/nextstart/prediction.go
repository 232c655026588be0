// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"errors"
	"net/netip"
	"slices"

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

// Prediction is what a new start would give to an interface whose request is not refused.
type Prediction struct {
	facts    choice.InterfaceFacts
	decision choice.Decision // zero if it refuses a kept IP
	refusal  *choice.Refusal
}

// Predict asks the packages that serve the ADD what they would know about the interface's addresses.
func (p Pod) Predict(i Interface) (start Prediction) {
	r := ipam.Request{Request: i.Request.Request, Owner: serve.OwnerOf(i.Request.Sent.Attachment, i.Request.Sent.Pod)}
	r.Owner.PodUID, r.Owner.ContainerID = "next", "next"
	var kept []ipam.Located
	for _, at := range i.Places {
		if at.Slot.Outlives() {
			kept = append(kept, ipam.Located{Allocation: ipam.Allocation{Addr: at.Addr, Attributes: ipam.Attributes{Slot: at.Slot}}, Pool: at.Pool})
			r.Owner.Keeper = at.Slot.Active.Keeper // A webhook adds a VM's IPAMClaim to each launcher, so the template lacks it.
		}
	}
	switch space := p.Records.In(r.AddressSpace); {
	case i.Request.Meta.Launcher != nil:
		start.facts = vmipam.DescribeNextStart(r, *i.Request.Meta.Launcher, kept, p.Records.Settings(), space.Pools, space.Reservations)
	case i.Request.IsSticky:
		start.facts = r.DescribeNextStart(kept, space.Pools, space.Reservations)
	default:
		start.facts.Request = r.Request
	}
	var err error
	start.decision, err = choice.Decide(start.facts)
	start.refusal, _ = errors.AsType[*choice.Refusal](err)
	return start
}

// IsPersistent reports whether each new launcher gets the same IPs on the interface as the one before it.
func (p Pod) IsPersistent(i Interface) bool {
	isUnnamed := func(at snapshot.Place) bool { return !i.Request.IsFixed(at.Addr) }
	return !p.Predict(i).facts.LacksPersistence() || (i.Request.Has(choice.Named) && !slices.ContainsFunc(i.Places, isUnnamed))
}

// Replaces reports whether the interface gets another IP in place of addr, because of a MAC reservation, or although addr is kept.
func (s Prediction) Replaces(addr netip.Addr) bool {
	next := s.findIP(addr)
	return next.Addr != addr && (next.Source == choice.Reserved || s.wouldFind(addr))
}

// wouldFind reports whether the record of an address passes to the next pod.
func (s Prediction) wouldFind(addr netip.Addr) bool {
	return !s.facts.LacksPersistence() && slices.ContainsFunc(s.facts.Held, func(h choice.Held) bool { return h.Addr == addr })
}

// findIP returns the IP of the decision that is addr, or else one of the same family. It is zero if there is none.
func (s Prediction) findIP(addr netip.Addr) (found choice.IP) {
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

// FindSource returns the row that gives the interface its address, or "" if a new start would not.
func (p Pod) FindSource(i Interface, at snapshot.Place) choice.Source {
	if awaitsGuest := p.OwnerAt(at).MigrationUID != "" && at.Slot.Alternate.HasPod(); awaitsGuest {
		return choice.Guest
	}
	if i.Refusal != "" {
		return ""
	}
	start := p.Predict(i)
	ip := start.findIP(at.Addr)
	if ip.Addr == at.Addr || (ip.Source == choice.Automatic && !start.wouldFind(at.Addr) && p.isPossibleByChance(i.Request, at)) {
		return ip.Source
	}
	return ""
}

// isPossibleByChance reports whether an address lies in the pools and ranges from which r gets an automatic one.
func (p Pod) isPossibleByChance(r podrequest.Request, at snapshot.Place) bool {
	request := r.ToPermit(pool.FamilyOf(at.Addr))
	request.Pools, request.HadRequested = p.Records.In(at.AddressSpace).Pools, true // a Manual pool must be named
	return request.Judge(at.Pool, at.Addr, permit.Kept).Outcome == permit.Granted
}
