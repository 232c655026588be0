// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var (
	now  = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	cidr = netip.MustParsePrefix("192.0.2.0/30")
)

// ips returns the addresses 192.0.2.N. Only 0 to 3 are in the pool.
func ips(last ...byte) (addrs []netip.Addr) {
	for _, n := range last {
		addrs = append(addrs, netip.AddrFrom4([4]byte{192, 0, 2, n}))
	}
	return addrs
}

func ip(last byte) netip.Addr { return ips(last)[0] }

// owners has the Services a, b and c, a deleted Service that had the name a, and the sharing group k.
var owners = map[string]block.Owner{
	"a":     {Namespace: "shop", Service: "a", ServiceUID: "a"},
	"b":     {Namespace: "shop", Service: "b", ServiceUID: "b"},
	"c":     {Namespace: "shop", Service: "c", ServiceUID: "c"},
	"old-a": {Namespace: "shop", Service: "a", ServiceUID: "old"},
	"k":     {Namespace: "shop", SharingKey: "k"},
}

func handleOf(name string) block.HandleID { return ipam.ServiceHandle(owners[name]) }

// given adds something to a State.
type given func(*State)

// stateOf returns a State with one pool for Services, which has one block. A second block is in no pool.
func stateOf(all ...given) State {
	b, err := block.New(cidr, block.Affinity{Type: block.VirtualAffinity, Name: Home}, 1, now)
	if err != nil {
		panic(err)
	}
	other := b
	other.CIDR = netip.MustParsePrefix("198.51.100.0/30")
	spec := pool.Spec{CIDR: cidr, BlockSize: cidr.Bits(), AllowedUses: []pool.Use{pool.UseLoadBalancer}}.WithDefaults()
	s := State{
		Settings: Settings{Classes: []string{""}}, Now: now,
		Pools:  []pool.Pool{{Name: "v4", Spec: spec, Status: pool.Status{Finalizer: true, Allocatable: true}}},
		Blocks: []BlockEntry{{Key: cidr, UID: "block-1", Rev: "1", Value: b}, {Key: other.CIDR, UID: "block-2", Rev: "1", Value: other}},
	}
	for _, add := range all {
		add(&s)
	}
	return s
}

// service adds an IPv4 Service with a port of its own. It is younger than those before it.
func service(name string, edits ...func(*Service)) given {
	return func(s *State) {
		added := &Service{
			Namespace: "shop", Name: name, UID: name, Version: "1", Created: time.Unix(int64(len(s.Services)), 0), Annotations: map[string]string{},
			LoadBalancer: true, Families: []pool.Family{pool.V4}, Ports: []string{"TCP/" + name},
		}
		for _, edit := range edits {
			edit(added)
		}
		s.Services = append(s.Services, added)
	}
}

func shows(last ...byte) func(*Service) { return func(s *Service) { s.Shown = ips(last...) } }
func external(last byte) func(*Service) { return func(s *Service) { s.ExternalIPs = ips(last) } }
func asks(last byte) func(*Service)     { return func(s *Service) { s.LoadBalancerIP = ip(last).String() } }
func shares(s *Service)                 { s.Annotations[annotation.SharingKey] = "k" }
func misspells(s *Service)              { s.Annotations[annotation.SharingKey+"s"] = "k" }
func ofOtherClass(s *Service)           { s.Class = "other" }
func deleting(s *Service)               { s.Deleting = true }
func onPort80(s *Service)               { s.Ports = []string{"TCP/80"} }

func prefersBoth(s *Service) { s.PrefersBoth = true }

func ofFamilies(families ...pool.Family) func(*Service) {
	return func(s *Service) { s.Families = families }
}

func fromPool(name string) func(*Service) {
	return func(s *Service) { s.Annotations[annotation.IPv4PoolsKey] = name }
}

func local(selector string) func(*Service) {
	return func(s *Service) { s.Local, s.Selector = true, selector }
}

// allocated adds an allocation without an intent.
func allocated(last byte, of block.Type, h block.HandleID, o block.Owner) given {
	return func(s *State) {
		b, _, err := s.Blocks[0].Value.Assign(ip(last), block.Request{Type: of, Handle: h, Owner: o, Now: now})
		if err != nil {
			panic(err)
		}
		s.Blocks[0].Value = b
	}
}

func pod(last byte) given { return allocated(last, block.Workload, "pod", block.Owner{Pod: "web"}) }

func unreadable(last byte) given {
	return func(s *State) {
		pod(last)(s)
		s.Blocks[0].Value = s.Blocks[0].Value.ReplaceSlots(func(ordinal int, slot block.Slot) *block.Slot {
			if ordinal == int(last) {
				slot = block.Slot{State: block.Allocated, Raw: "?"}
			}
			return &slot
		})
	}
}

func intent(name string, last ...byte) given {
	return func(s *State) {
		s.Intents = append(s.Intents, Intent{Key: handleOf(name), Rev: "1", Value: datastore.Handle{Addrs: ips(last...)}})
	}
}

// recorded adds the allocations and the intent of an owner.
func recorded(name string, last ...byte) given {
	return func(s *State) {
		for _, n := range last {
			allocated(n, block.LoadBalancer, handleOf(name), owners[name])(s)
		}
		intent(name, last...)(s)
	}
}

func released(name string, last byte, ago time.Duration) given {
	return func(s *State) {
		allocated(last, block.LoadBalancer, handleOf(name), owners[name])(s)
		s.Blocks[0].Value, _ = s.Blocks[0].Value.ReleaseHandle(handleOf(name), now.Add(-ago))
	}
}

func reserved(name string, last byte) given {
	return func(s *State) {
		s.Reservations = append(s.Reservations, pool.Reservation{Name: name, CIDRs: []netip.Prefix{netip.PrefixFrom(ip(last), 32)}})
	}
}

func closedBlock(s *State)  { s.Blocks[0].Value.Deleting = true }
func longCooldown(s *State) { s.Cooldown = 10 * time.Minute }

// conditionsWritten gives the Services so far the conditions that a pass would write.
func conditionsWritten(s *State) {
	for _, step := range Decide(*s).Steps {
		for _, status := range step.Statuses {
			status.Service.Condition = status.Condition
		}
	}
}

// describe returns the steps of p in the order of their owners' names. Each step lists its writes:
//
//	intent[0 1]   the intent is to list these IPs; with "!" it is marked as releasing
//	new[0]        a booking of an IP that must be free; adopt[0] may end a cooldown, take[0] replaces the allocation
//	a[0]          the status of Service a, with the reason if it waits; left out if it only says Assigned
//	fence-a[0]    a write of an unchanged status
//	release[0]    a release
//
// It also checks that each write carries the identity of what s has (INV-8).
func describe(t *testing.T, s State, p Plan) string {
	t.Helper()
	short := func(addrs ...netip.Addr) string { return strings.ReplaceAll(fmt.Sprint(addrs), "192.0.2.", "") }
	var steps []string
	for _, step := range p.Steps {
		var writes []string
		if in := step.Intent; in != nil {
			existed := slices.ContainsFunc(s.Intents, func(old Intent) bool { return old.Key == in.Key })
			if in.Key != step.Handle || (in.Rev != "") != existed {
				t.Errorf("the intent %+v is not the one that was read", in)
			}
			writes = append(writes, "intent"+short(in.Value.Addrs...))
			if in.Value.Releasing {
				writes[0] += "!"
			}
		}
		for _, b := range step.Bookings {
			verb := "adopt"
			if b.New {
				verb = "new"
			}
			if slot, _ := s.Blocks[0].Value.Slot(b.Addr); b.Replaces != 0 && b.Replaces == slot.Seq {
				verb = "take"
			}
			if b.Handle != step.Handle || b.Handle != ipam.ServiceHandle(b.Owner) || b.Type != block.LoadBalancer {
				t.Errorf("the booking %+v is for another owner", b)
			}
			writes = append(writes, verb+short(b.Addr))
		}
		for _, status := range step.Statuses {
			text := status.Service.Name + short(status.Addrs...)
			switch {
			case status.Fence && status.Condition == status.Service.Condition:
				writes = append(writes, "fence-"+text)
			case status.Condition.Waits():
				writes = append(writes, text+string(status.Condition.Reason))
			case status.Moves():
				writes = append(writes, text)
			}
		}
		for _, h := range step.Releases {
			if slot, _ := s.Blocks[0].Value.Slot(h.Addr); h.Slot != slot || h.Block != cidr || h.BlockUID != s.Blocks[0].UID {
				t.Errorf("the release %+v lacks the identity of its allocation", h)
			}
			writes = append(writes, "release"+short(h.Addr))
		}
		name := "other"
		for known := range owners {
			if handleOf(known) == step.Handle {
				name = known
			}
		}
		if len(writes) > 0 {
			steps = append(steps, name+": "+strings.Join(writes, " "))
		}
	}
	slices.Sort(steps)
	return strings.Join(steps, "; ")
}

type cases map[string]struct {
	state []given
	want  string
}

// run compares the plan of each case with its description. An Index must come to the same plan, whichever part of
// the State it gets last.
func (all cases) run(t *testing.T) {
	for name, tt := range all {
		t.Run(name, func(t *testing.T) {
			s := stateOf(tt.state...)
			if got := describe(t, s, Decide(s)); got != tt.want {
				t.Fatalf("got  %s\nwant %s", got, tt.want)
			}
			expect := func(without State, put func(*Index)) {
				t.Helper()
				x, _ := NewIndex(without)
				put(x)
				if got := describe(t, s, x.Decide(now)); got != tt.want {
					t.Errorf("an Index has %s\nwant %s", got, tt.want)
				}
			}
			expect(s, func(*Index) {})
			without := s
			without.Blocks = nil
			expect(without, func(x *Index) { x.PutBlock(s.Blocks[0]) })
			for i, last := range s.Services {
				without := s
				without.Services = slices.Delete(slices.Clone(s.Services), i, i+1)
				expect(without, func(x *Index) { x.PutService(last.UID, last) })
			}
			for i, last := range s.Intents {
				without := s
				without.Intents = slices.Delete(slices.Clone(s.Intents), i, i+1)
				expect(without, func(x *Index) { x.PutIntent(last) })
			}
		})
	}
}
