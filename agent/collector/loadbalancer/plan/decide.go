// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Intent is the IPAMHandle of an owner. Rev is "" if it does not exist.
type Intent = datastore.Entry[block.HandleID, datastore.Handle]

// Settings are the operator's choices.
type Settings struct {
	Classes  []string // the served values of spec.loadBalancerClass; "" stands for Services without one
	Withdraw bool     // take all addresses away from the Services of these classes
}

// State is everything that [Decide] goes by. It must be complete (INV-14). The Services must have been
// read after the blocks: then an owner that is missing among them is gone.
type State struct {
	Settings
	Now          time.Time     // by the clock that stamps the store
	Cooldown     time.Duration // the configured one
	Pools        []pool.Pool
	Reservations []pool.Reservation
	Intents      []Intent
	// Blocks are the blocks of the pools for Services, and all other blocks with a Service's address.
	Blocks []BlockEntry
	// Services are those of type LoadBalancer, of every class, and all others that have a Condition.
	Services []*Service
	// NamespaceLabels, unless nil, returns the labels of a namespace, or nil if it is unknown.
	NamespaceLabels func(name string) map[string]string
	// Released is that of the leader's last Plan, or nil. It only affects the choice among free addresses.
	Released Released
}

// Plan is the answer of [Decide].
type Plan struct {
	// Steps do not depend on each other. Those that move addresses come first.
	Steps []Step
	// Services counts the served Services by the reason of their condition, or as [Pending].
	Services map[Reason]int
	// Waiting reports whether a Service lacks an address that it asks for.
	Waiting bool
	// NextChange is the first end of a cooldown, or of a wait for a restore. Zero if there is neither.
	NextChange time.Time
	// Released is for the State of the next pass.
	Released Released
}

// decision is the work of one call of Decide.
type decision struct {
	State
	*inventory
	pools   pools
	intents map[block.HandleID]Intent
	shownBy map[netip.Addr][]*Service // of every class, the oldest first
	// candidates has the served Services that can belong to each owner, alone or by their sharing key.
	candidates map[block.HandleID][]*Service
	// intendedFor has the handle of the intent that lists an address. No other owner gets that address.
	intendedFor  map[netip.Addr]block.HandleID
	isRequested  map[netip.Addr]bool   // a Service asks for the address
	isExternalIP map[netip.Addr]bool   // a Service has the address in spec.externalIPs
	outsiders    map[string]*Service   // by UID
	assignedTo   map[netip.Addr]*owner // the result so far
	// whole, unless nil, has all records. The State then has only some Services and intents, see Index.Decide.
	whole *Index
}

// Decide returns the writes that bring s closer to the Services' requests. After the writes it is
// called again, until the Plan has no Steps. Decide does not change s.
func Decide(s State) Plan {
	p, _ := newDecision(s, newInventory(s)).decide()
	return p
}

// outcome is the result of a decision for a served Service.
type outcome struct {
	service *Service
	reason  Reason // see Plan.Services
	waits   bool
}

func (d *decision) decide() (Plan, []outcome) {
	members := d.buildMembers()
	owners := d.buildOwners(members) // every Service keeps its addresses before any gets a new one (case L1)
	for _, m := range members {
		d.assignAddresses(m)
		if m.problem.Reason == Restoring {
			d.expectChange(m.Created.Add(restoreWait))
		}
	}

	p := Plan{Services: map[Reason]int{}, NextChange: d.nextChange, Released: d.released}
	outcomes := make([]outcome, 0, len(members))
	for _, o := range slices.Concat(d.deletedOwners(owners), owners) {
		var statuses []Status
		for _, m := range o.members {
			status := d.waitForFormerMembers(m, d.statusOf(m))
			result := outcome{service: m.Service, reason: Pending, waits: status.Condition.Waits()}
			if status.isUpToDate() {
				result.reason = status.Condition.Reason
			}
			outcomes = append(outcomes, result)
			p.Services[result.reason]++
			p.Waiting = p.Waiting || result.waits
			statuses = append(statuses, status)
		}
		p.Steps = append(p.Steps, d.stepOf(o, statuses))
	}
	for _, service := range d.Services {
		if !d.canAssignTo(service) {
			p.Steps = append(p.Steps, Step{Handle: ipam.ServiceHandle(service.ownerAlone()), Statuses: withoutUpToDate(d.statusOfUnassigned(service))})
		}
	}
	p.Steps = urgentFirst(p.Steps)
	return p, outcomes
}

func newDecision(s State, k *inventory) *decision {
	s.Services = slices.SortedFunc(slices.Values(s.Services), compareByAge)
	d := &decision{
		State: s, inventory: k, pools: s.Pools, outsiders: map[string]*Service{},
		intents: map[block.HandleID]Intent{}, shownBy: map[netip.Addr][]*Service{}, intendedFor: map[netip.Addr]block.HandleID{},
		isExternalIP: map[netip.Addr]bool{}, isRequested: map[netip.Addr]bool{}, assignedTo: map[netip.Addr]*owner{}, candidates: map[block.HandleID][]*Service{},
	}
	for _, service := range s.Services {
		for _, a := range service.Shown {
			d.shownBy[a] = append(d.shownBy[a], service)
		}
		for _, a := range service.ExternalIPs {
			d.isExternalIP[a] = true
		}
		if s.isOutsider(service) {
			d.outsiders[service.UID] = service
		}
		if s.canAssignTo(service) {
			handles := []block.HandleID{ipam.ServiceHandle(service.ownerAlone()), ipam.ServiceHandle(d.ownerOf(service))}
			for _, h := range slices.Compact(handles) {
				d.candidates[h] = append(d.candidates[h], service)
			}
		}
	}
	for _, in := range s.Intents {
		if ipam.IsServiceHandle(in.Key) {
			d.intents[in.Key] = in
			for _, a := range in.Value.Addrs {
				d.intendedFor[a] = max(d.intendedFor[a], in.Key) // two leaders can list one address
			}
		}
	}
	return d
}

// isServed reports whether the status of service is ours to write.
func (s Settings) isServed(service *Service) bool {
	return service.LoadBalancer && slices.Contains(s.Classes, service.Class)
}

func (s Settings) canAssignTo(service *Service) bool { return s.isServed(service) && !s.Withdraw }

// deletedOwners returns an owner without members for each handle that has an intent or an address, and is
// not among alive. The steps of these owners release what is left.
func (d *decision) deletedOwners(alive []*owner) (out []*owner) {
	recorded := maps.Clone(d.byHandle)
	for h, in := range d.intents {
		recorded[h] = in.Value.Addrs
	}
	for _, o := range alive {
		delete(recorded, o.handle)
	}
	for _, h := range slices.Sorted(maps.Keys(recorded)) {
		out = append(out, &owner{handle: h})
	}
	return out
}
