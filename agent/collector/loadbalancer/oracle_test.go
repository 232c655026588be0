// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// oracle judges the addresses that Services show. It uses no rule of package plan. The world's lock
// guards it.
type oracle struct {
	faults []error
	// names has the UID and the sharing keys that a Service has had since the last rest, by UID.
	names map[string][]string
	// touched has the names under which a user has asked for an address, a pool or a new key since the last
	// rest. Only then an address may move.
	touched map[string]bool
	// recorded are the shown addresses that have had a slot. An address of another product has none at first.
	recorded map[netip.Addr]bool
	last     map[netip.Addr]use // of each address that was ever shown
}

// use is the last use of an address.
type use struct {
	names []string
	until time.Time // zero while a Service shows the address
}

func newOracle() oracle {
	return oracle{names: map[string][]string{}, touched: map[string]bool{}, recorded: map[netip.Addr]bool{}, last: map[netip.Addr]use{}}
}

func (o *oracle) fault(format string, args ...any) {
	o.faults = append(o.faults, fmt.Errorf(format, args...))
}

// ownerOf returns the sharing key of a Service with its namespace, or else its UID.
func ownerOf(s *plan.Service) string {
	if key := s.Annotations[annotation.SharingKey]; key != "" {
		return s.Namespace + "/" + key
	}
	return s.UID
}

func related(x, y []string) bool {
	return slices.ContainsFunc(x, func(name string) bool { return slices.Contains(y, name) })
}

// saw notes the Services after each change.
func (o *oracle) saw(all []*plan.Service, now time.Time) {
	shown := map[netip.Addr]bool{}
	for _, s := range all {
		names, known := o.names[s.UID]
		if !known {
			names = []string{s.UID}
		}
		if !slices.Contains(names, ownerOf(s)) {
			names = append(names, ownerOf(s))
		}
		o.names[s.UID] = names
		wishes := s.LoadBalancerIP + s.Annotations[annotation.AddrsKey] + s.Annotations[annotation.IPv4PoolsKey]
		if wishes != "" || len(names) > 1 {
			for _, name := range names {
				o.touched[name] = true
			}
		}
		for _, a := range s.Shown {
			u := o.last[a]
			if !u.until.IsZero() {
				u = use{}
			}
			u.names = slices.Compact(slices.Sorted(slices.Values(slices.Concat(u.names, names, []string{"Service " + s.String()}))))
			shown[a], o.last[a] = true, u
		}
	}
	for a, u := range o.last {
		if !shown[a] && u.until.IsZero() {
			o.last[a] = use{u.names, now}
			delete(o.recorded, a)
		}
	}
}

// judgeWrite judges the addresses that a leader is about to write into the status of s.
func (o *oracle) judgeWrite(s *plan.Service, next []netip.Addr, all []*plan.Service, now time.Time) {
	for _, a := range s.Shown {
		wanted := slices.Contains(s.Families, pool.FamilyOf(a))
		request := s.Annotations[annotation.AddrsKey]
		asked := (request == a.String() || request == "mistake") && len(o.names[s.UID]) == 1
		if !slices.Contains(next, a) && wanted && (asked || !o.touched[s.UID]) {
			o.fault("%s lost %s without need: breaks INV-2", s, a)
		}
	}
	for _, a := range next {
		if slices.Contains(s.Shown, a) {
			continue
		}
		o.recorded[a] = true
		for _, other := range all {
			if slices.Contains(other.Shown, a) && !related(o.names[s.UID], o.names[other.UID]) {
				o.fault("%s was given to %s while %s had it: breaks INV-1", a, s, other)
			}
		}
		u := o.last[a]
		returns := related(o.names[s.UID], u.names) || slices.Contains(u.names, "Service "+s.String())
		if !u.until.IsZero() && now.Sub(u.until) < time.Minute && !returns {
			o.fault("%s was given to %s only %v after its use by %v", a, s, now.Sub(u.until), u.names)
		}
	}
}

// judgeSlots requires that a shown address keeps its slot. This holds after every write.
func (o *oracle) judgeSlots(all []*plan.Service, slots map[netip.Addr]block.Slot) {
	for _, s := range all {
		for _, a := range s.Shown {
			_, allocated := slots[a]
			if o.recorded[a] && !allocated {
				o.fault("%s shows %s, which is not allocated: breaks INV-2", s, a)
			}
			o.recorded[a] = allocated
		}
	}
}

// judgeRest requires that the store has exactly the shown addresses, and that only Services of one group
// share an address. This holds when a leader has finished.
func (o *oracle) judgeRest(all []*plan.Service, slots map[netip.Addr]block.Slot, intents []plan.Intent) {
	shownBy, blocked := map[netip.Addr][]*plan.Service{}, false
	for _, s := range all {
		blocked = blocked || s.Condition.Reason == plan.StatusConflict
		for _, a := range s.Shown {
			shownBy[a] = append(shownBy[a], s)
		}
	}
	for a, slot := range slots {
		if slot.OfService() && len(shownBy[a]) == 0 && !blocked { // a Service with StatusConflict has an address ready
			o.fault("%s is allocated to %s, and no Service shows it: breaks INV-3", a, slot.Active.ServiceName())
		}
		if slot.OfService() && !slices.ContainsFunc(intents, func(in plan.Intent) bool { return in.Key == slot.Handle && slices.Contains(in.Value.Addrs, a) }) {
			o.fault("no intent of %s lists %s", slot.Active.ServiceName(), a)
		}
		for i, s := range shownBy[a] {
			for _, other := range shownBy[a][:i] {
				if (ownerOf(s) != ownerOf(other) || related(s.Ports, other.Ports)) && !blocked {
					o.fault("%s and %s both show %s: breaks INV-1", s, other, a)
				}
			}
		}
	}
	for _, in := range intents {
		if len(in.Value.Addrs) == 0 || slices.ContainsFunc(in.Value.Addrs, func(a netip.Addr) bool { return slots[a].Handle != in.Key }) {
			o.fault("the intent %s for %v stays behind: breaks INV-3", in.Key, in.Value.Addrs)
		}
	}
	clear(o.names)
	clear(o.touched)
	o.saw(all, time.Time{})
}
