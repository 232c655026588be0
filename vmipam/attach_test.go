// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// secondADD has a VM that has run on nodeA. The tests prepare the ADD of its next pod on nodeB.
type secondADD struct {
	*world
	vm      *vm
	had     []netip.Addr
	pod     *pod
	options []option
}

func runSecondADD(t *testing.T, name string, test func(*secondADD)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		inWorld(t, func(w *world) {
			v := w.runningVM()
			test(&secondADD{world: w, vm: v, had: v.guest.uses[podNet]})
		})
	})
}

func (s *secondADD) restart(o ...option) {
	s.do(s.stop(s.vm))
	s.pod, s.options = s.start(s.vm, nodeB), o
}

// restartByForce is a restart without the DEL of the old pod, whose node has this state.
func (s *secondADD) restartByForce(node owner.Presence) {
	s.nodes[nodeA] = node
	s.stop(s.vm)
	s.pod = s.start(s.vm, nodeB)
}

// targetByForce is a migration without the DEL of an earlier target, whose node has this state.
func (s *secondADD) targetByForce(node owner.Presence) {
	s.end(s.failedTarget())
	s.nodes[nodeC] = node
	s.target()
}

func (s *secondADD) target(o ...option) { s.pod, s.options = s.migrate(s.vm, nodeB), o }

// restore replaces the VM by a stopped one with another UID.
func (s *secondADD) restore() {
	s.do(s.stop(s.vm))
	s.vm.uid = s.id("vm")
}

func (s *secondADD) loseIntents() {
	intents, err := s.plain.store.Handles.List(s.t.Context(), datastore.Query{})
	s.must(err)
	for _, e := range intents {
		s.must(s.plain.store.Handles.Delete(s.t.Context(), e))
	}
}

func (s *secondADD) strictAffinity() {
	s.configure(func(c *datastore.Config) { c.StrictAffinity = true })
}

func (s *secondADD) otherPool() option {
	s.pool("other", pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/26")})
	return func(r *ipam.Request) { r.V4.Pools = []string{"other"} }
}

// otherRange divides the pool into the range of the VM's address, and one that the request names.
func (s *secondADD) otherRange() option {
	e, err := s.plain.store.Pools.Get(s.t.Context(), "v4")
	s.must(err)
	e.Value.Spec.Ranges = []pool.AddressRange{
		{Addresses: []pool.Interval{pool.Interval(s.had[0].String())}}, {Name: "db", Addresses: []pool.Interval{pool.Interval(s.had[0].Next().String())}},
	}
	_, err = s.plain.store.Pools.Update(s.t.Context(), e)
	s.must(err)
	return func(r *ipam.Request) { r.V4.Pools = []string{"v4/db"} }
}

func (s *secondADD) otherZone() option {
	e, err := s.plain.store.Pools.Get(s.t.Context(), "v4")
	s.must(err)
	e.Value.Spec.NodeSelector = "zone=east"
	_, err = s.plain.store.Pools.Update(s.t.Context(), e)
	s.must(err)
	return func(r *ipam.Request) {
		r.NodeLabels = func(context.Context) (map[string]string, error) { return map[string]string{"zone": "west"}, nil }
	}
}

// failedTarget returns the target of a failed migration, before its end.
func (s *secondADD) failedTarget() *pod {
	p := s.migrate(s.vm, nodeC)
	s.do(s.add(p))
	s.vm.fail()
	return p
}

// leaveOrdinarySandbox gives the pod ordinary addresses in a sandbox whose DEL is lost.
func (s *secondADD) leaveOrdinarySandbox() {
	s.togglePersistence()
	s.do(s.add(s.pod))
	s.togglePersistence()
	s.newSandbox(s.pod)
}

func (s *secondADD) runWithoutPersistence() {
	s.do(s.stop(s.vm))
	s.togglePersistence()
	s.had = s.run(s.vm).guest.uses[podNet]
	s.togglePersistence()
}

func asksFor(addrs ...netip.Addr) option {
	return func(r *ipam.Request) { r.Request = r.WithNamed(addrs) }
}

func TestAddressesOfTheNextPod(t *testing.T) {
	for _, tt := range []struct {
		name      string
		prepare   func(*secondADD)
		want      string // each address of the answer
		allocated int    // in the whole store
	}{
		{"restart (case S3)", func(s *secondADD) { s.restart() }, "old old", 2},
		{"restart after the node was deleted", func(s *secondADD) { s.restartByForce(owner.Absent) }, "old old", 2},
		{"restart with the node out of service", func(s *secondADD) { s.restartByForce(owner.OutOfService) }, "old old", 2},
		{"restart after the grace period", func(s *secondADD) { s.restartByForce(owner.Present); s.do(s.collect) }, "old old", 2},
		{"restart with another pool", func(s *secondADD) { s.restart(s.otherPool()) }, "new old", 2},
		{"restart with another range", func(s *secondADD) { s.restart(s.otherRange()) }, "new old", 2},
		{"target with another range", func(s *secondADD) { s.target(s.otherRange()) }, "old old", 2},
		{"restart without IPv6", func(s *secondADD) { s.restart(func(r *ipam.Request) { r.V6.Count = 0 }) }, "old", 1},
		{"restart with another address", func(s *secondADD) { s.restart(asksFor(s.had[0], s.had[1].Next())) }, "old new", 2},
		{"restart with strictAffinity", func(s *secondADD) { s.strictAffinity(); s.restart() }, "new new", 2},
		{"restart in another zone", func(s *secondADD) { s.otherPool(); s.restart(s.otherZone()) }, "new old", 2},
		{"restart without persistence", func(s *secondADD) { s.togglePersistence(); s.restart() }, "new new", 4},
		{"its own addresses without persistence", func(s *secondADD) { s.togglePersistence(); s.restart(asksFor(s.had...)) }, "old old", 2},
		{"re-created VM", func(s *secondADD) { s.vm.uid = "other"; s.restart() }, "old old", 2},
		{"re-created VM that asks for its addresses", func(s *secondADD) { s.vm.uid = "other"; s.restart(asksFor(s.had...)) }, "old old", 2},
		{"restored VM that stays stopped for long", func(s *secondADD) { s.restore(); s.do(s.collect); s.pod = s.start(s.vm, nodeB) }, "old old", 2},
		{"restored VM before its intent", func(s *secondADD) { s.restore(); s.loseIntents(); s.pod = s.start(s.vm, nodeB) }, "old old", 2},
		{"restored VM whose handle has its old UID", func(s *secondADD) {
			s.vm = s.run(s.create("a-b", "c"))
			s.had = s.vm.guest.uses[podNet]
			s.restore()
			s.pod = s.start(s.vm, nodeB)
		}, "old old", 4},
		{"bare VMI of its name (case K41)", func(s *secondADD) { s.vm.uid = ""; s.restart() }, "old old", 2},
		{"VM with its plain handle", func(s *secondADD) { s.do(s.stop(s.vm)); s.pod = s.start(s.create("a-b", "c"), nodeB) }, "new new", 4},
		{"target (case S2)", func(s *secondADD) { s.target() }, "old old", 2},
		{"target with another pool", func(s *secondADD) { s.target(s.otherPool()) }, "old old", 2},
		{"restart after the split of a named pool", func(s *secondADD) {
			_, err := s.plain.lib.SplitPool(s.t.Context(), ipam.SplitRequest{Pool: "v4", Into: 2})
			s.must(err)
			s.restart(s.otherPool(), func(r *ipam.Request) { r.V4.Pools = []string{"v4", "other"} })
		}, "old old", 2},
		{"target of an orphan (case K41)", func(s *secondADD) { s.vm.changeOwner(""); s.target() }, "old old", 2},
		{"target without IPv6", func(s *secondADD) { s.target(func(r *ipam.Request) { r.V6.Count = 0 }) }, "old", 2},
		{"VM of its name in another namespace", func(s *secondADD) { s.do(s.stop(s.vm)); s.pod = s.start(s.create("x", "b-c"), nodeB) }, "new new", 4},
		{"target without persistence", func(s *secondADD) { s.togglePersistence(); s.target() }, "new new", 4},
		{"target after a target on a deleted node", func(s *secondADD) { s.targetByForce(owner.Absent) }, "old old", 2},
		{"target after a sandbox without persistence", func(s *secondADD) { s.target(); s.leaveOrdinarySandbox() }, "old old", 2},
		{"repeated ADD of a target that began without persistence", func(s *secondADD) {
			s.target()
			s.togglePersistence()
			s.do(s.add(s.pod))
			s.togglePersistence()
			s.vm.switchOver()
			s.had = s.pod.uses[podNet]
		}, "old old", 4},
		{"restart after a sandbox without persistence", func(s *secondADD) { s.restart(); s.leaveOrdinarySandbox() }, "old old", 2},
		{"target of an ordinary source (case K35)", func(s *secondADD) { s.runWithoutPersistence(); s.target() }, "old old", 2},
		{"target that renames the interface back (case K35)", func(s *secondADD) {
			s.vm.interfaces[podNet] = "net1"
			s.runWithoutPersistence()
			s.vm.interfaces[podNet] = "eth0"
			s.target()
		}, "old old", 2},
		{"target of a source beside a pod without DEL (case K35)", func(s *secondADD) {
			first := s.vm.guest
			s.end(s.failedTarget())
			s.nodes[nodeC] = owner.OutOfService
			s.togglePersistence()
			s.do(s.add(s.migrate(s.vm, nodeC)))
			s.togglePersistence()
			s.vm.switchOver()
			s.vm.complete()
			s.end(first)
			s.do(s.del(first))
			s.had = s.vm.guest.uses[podNet]
			s.target()
		}, "old old", 4},
	} {
		runSecondADD(t, tt.name, func(s *secondADD) {
			tt.prepare(s)
			got, err := s.attach(s.plain, s.pod, podNet, s.options...)
			s.must(err)
			var ages []string
			for _, addr := range got {
				ages = append(ages, map[bool]string{true: "old", false: "new"}[slices.Contains(s.had, addr)])
			}
			if strings.Join(ages, " ") != tt.want || len(s.read().slots) != tt.allocated {
				s.t.Errorf("%v after %v; want %s, and %d addresses in\n%s", got, s.had, tt.want, tt.allocated, s.read())
			}
			s.pod.uses[podNet], s.vm.promised = got, nil
		})
	}
}

// A refused ADD says why, and leaves the pod no address.
func TestRefusedADD(t *testing.T) {
	errCaller := errors.New("the caller refuses")
	for _, tt := range []struct {
		name    string
		prepare func(*secondADD)
		err     error // nil: no sentinel
		says    string
	}{
		{"the old pod runs", func(s *secondADD) { s.vm.deleteInstance(); s.pod = s.start(s.vm, nodeB) }, vmipam.ErrOwnerRuns, "has not ended"},
		{"the old node is silent", func(s *secondADD) { s.restartByForce(owner.Silent); s.do(s.collect) }, vmipam.ErrOwnerRuns, "out-of-service"},
		{"the old pod has had no DEL", func(s *secondADD) { s.restartByForce(owner.Present) }, vmipam.ErrOwnerRuns, "leakGracePeriod"},
		{"an earlier target has had no DEL", func(s *secondADD) { s.targetByForce(owner.Present) }, vmipam.ErrOwnerRuns, "leakGracePeriod"},
		{"an earlier target's node is silent", func(s *secondADD) { s.targetByForce(owner.Silent); s.do(s.collect) }, vmipam.ErrOwnerRuns, "out-of-service"},
		{"new addresses while the old node is silent", func(s *secondADD) { s.strictAffinity(); s.restartByForce(owner.Silent) }, vmipam.ErrOwnerRuns, nodeA},
		{"a third pod (case S2)", func(s *secondADD) { s.failedTarget(); s.target() }, vmipam.ErrOwnerRuns, nodeC},
		{"strictAffinity", func(s *secondADD) { s.strictAffinity(); s.target() }, vmipam.ErrCannotMigrate, "strictAffinity"},
		{"nodeSelector", func(s *secondADD) { s.target(s.otherZone()) }, vmipam.ErrCannotMigrate, "zone=east"},
		{"mask block", func(s *secondADD) { s.target(func(r *ipam.Request) { r.BlockMask, r.Segment = true, true }) }, vmipam.ErrCannotMigrate, `mask "block"`},
		{"another address for a running guest", func(s *secondADD) { s.target(asksFor(s.had[0].Next())) }, vmipam.ErrCannotMigrate, "restart the VM"},
		{"decentralized", func(s *secondADD) { s.vm.vmi.Decentralized = true; s.target() }, vmipam.ErrCannotMigrate, "decentralized"},
		{"no instance", func(s *secondADD) { s.restart(); s.vm.deleteInstance() }, errNoInstance, "VM a/b-c"},
		{"an earlier instance", func(s *secondADD) { s.restart(); s.start(s.vm, nodeC) }, nil, "delete the pod"},
		{"the address of a stopped VM", func(s *secondADD) {
			s.do(s.stop(s.vm))
			s.pod, s.options = s.start(s.create("a-b", "c"), nodeB), []option{asksFor(s.had...)}
		}, ipam.ErrAddressInUse, "VM a-b/c"},
		{"the address of a VM in another namespace", func(s *secondADD) {
			s.do(s.stop(s.vm))
			s.pod, s.options = s.start(s.create("x", "b-c"), nodeB), []option{asksFor(s.had...)}
		}, ipam.ErrAddressInUse, "VM x/b-c"},
		{"the address of an ordinary pod", func(s *secondADD) {
			other := s.newPod(nodeA)
			s.do(s.add(other))
			s.restart(asksFor(other.uses[podNet]...))
		}, ipam.ErrAddressInUse, "VM a/b-c"},
		{"the old pod runs on the same node", func(s *secondADD) {
			s.vm = s.create("a", "d")
			s.do(s.add(s.start(s.vm, nodeC)))
			s.vm.deleteInstance()
			s.pod = s.start(s.vm, nodeC)
		}, vmipam.ErrOwnerRuns, "has not ended"},
		{"the pod of a deleted VM with its name", func(s *secondADD) { s.vm.uid = "other"; s.restartByForce(owner.Silent) }, vmipam.ErrOwnerRuns, "out-of-service"},
		{"a node has its address", func(s *secondADD) {
			_, err := s.plain.store.Reservations.Create(s.t.Context(), pool.ClusterReservation, pool.Reservation{CIDRs: []netip.Prefix{netip.PrefixFrom(s.had[0], s.had[0].BitLen())}})
			s.must(err)
			s.restart()
		}, ipam.ErrCannotMove, "release --force"},
		{"not accepted", func(s *secondADD) {
			s.restart(s.otherPool(), func(r *ipam.Request) { r.Accept = func(ipam.Assigned) error { return errCaller } })
		}, errCaller, "VM a/b-c"},
		{"abandoned during the write", func(s *secondADD) {
			var next error
			s.target(func(r *ipam.Request) {
				r.Abandoned = func() (err error) { err, next = next, errCaller; return err }
			})
		}, errCaller, "VM a/b-c"},
	} {
		runSecondADD(t, tt.name, func(s *secondADD) {
			tt.prepare(s)
			_, err := s.attach(s.plain, s.pod, podNet, s.options...)
			if err == nil || tt.err != nil && !errors.Is(err, tt.err) || !strings.Contains(err.Error(), tt.says) {
				s.t.Errorf("%v; want %v with %q", err, tt.err, tt.says)
			}
			if refused, isOccupied := errors.AsType[*block.OccupiedError](err); (!isOccupied && errors.Is(err, vmipam.ErrOwnerRuns)) ||
				(isOccupied && !slices.Contains(s.read().slots[refused.Addr].Sandboxes(), refused.By)) {
				s.t.Errorf("%v names %+v as the holder", err, refused)
			}
			if held, err := s.plain.lib.HostAllocations(s.t.Context(), nodeB); err != nil || len(held) > 0 || s.read().names(s.pod) {
				s.t.Errorf("breaks INV-3: the refused pod has %v (%v)", held, err)
			}
		})
	}
}

// The late ADD of a sandbox that the runtime has given up leaves the running sandbox its addresses.
func TestLateADD(t *testing.T) {
	inWorld(t, func(w *world) {
		guest := w.runningVM().guest
		before, errGone := w.read().String(), errors.New("the runtime has gone")
		_, err := w.attach(w.plain, guest, podNet, func(r *ipam.Request) {
			r.Owner.ContainerID, r.Abandoned = "earlier", func() error { return errGone }
		})
		if after := w.read().String(); !errors.Is(err, errGone) || after != before {
			t.Errorf("%v, and the store went from\n%s\nto\n%s", err, before, after)
		}
	})
}

// Interfaces on one network keep their own addresses when a migration renames them, or adds one.
func TestInterfacesOnOneNetwork(t *testing.T) {
	for name, tt := range map[string]struct{ next, were []string }{
		"renamed":   {[]string{"podf", "poda"}, []string{"net2", "net10"}},
		"plugged":   {[]string{"net1", "net2", "net10"}, []string{"", "net2", "net10"}},
		"unplugged": {[]string{"net10"}, []string{"net10"}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				addAll := func(p *pod, names ...string) (addrs [][]netip.Addr, nameOf map[netip.Addr]string) {
					p.Interfaces, nameOf = names, map[netip.Addr]string{}
					for _, name := range names {
						got, err := w.attach(w.plain, p, "blue", func(r *ipam.Request) { r.Owner.IfName = name })
						w.must(err)
						addrs = append(addrs, got)
						nameOf[got[0]], nameOf[got[1]] = name, name
					}
					return addrs, nameOf
				}
				v := w.create("a", "b-c")
				_, was := addAll(w.start(v, nodeA), "net2", "net10")
				v.boot()
				got, _ := addAll(w.migrate(v, nodeB), tt.next...)
				for i, addrs := range got {
					if was[addrs[0]] != tt.were[i] || was[addrs[1]] != tt.were[i] {
						w.t.Errorf("%s gets %v, want the addresses of %q in %v", tt.next[i], addrs, tt.were[i], was)
					}
				}
			})
		})
	}
}

// The pod may be running when its ADD is repeated, so a failure must leave it its addresses (INV-2).
func TestFailedRepetitionKeepsTheAddresses(t *testing.T) {
	inWorld(t, func(w *world) {
		refuse := func(r *ipam.Request) { r.Accept = func(ipam.Assigned) error { return errRefused } }
		guest := w.runningVM().guest
		if _, err := w.attach(w.plain, guest, podNet, refuse); !errors.Is(err, errRefused) {
			t.Errorf("got %v", err)
		}
		w.checkActive(guest)
	})
}

// The time of an ADD runs out after its writes. No DEL may follow, so the ADD must still undo them (INV-3).
func TestADDIsUndoneAfterItsContextEnded(t *testing.T) {
	for _, claim := range []string{"", "camera"} {
		inWorld(t, func(w *world) {
			w.num6 = 0
			w.do(w.add(w.newPod(nodeA))) // the address of another pod does not make the ADD a repetition
			p := w.start(w.create("a", "b-c"), nodeA)
			ctx, cancel := context.WithCancel(w.t.Context())
			defer cancel()
			r := firstRequest(p)
			r.Abandoned = func() error {
				for _, s := range w.read().slots {
					if s.Type == block.VM {
						cancel()
					}
				}
				if claim != "" {
					return nil // the search for a rival fails instead
				}
				return ctx.Err()
			}
			withClaim(claim)(&r)
			_, err := w.plain.Attach(ctx, w, p.Launcher, r, nil)
			if s := w.read(); !errors.Is(err, context.Canceled) || s.names(p) || (claim != "" && len(s.slots) > 1) {
				t.Errorf("claim %q: %v, and the store has\n%s", claim, err, s)
			}
		})
	}
}

// A running launcher keeps the addresses of its VM when persistence is disabled, also in a new sandbox (INV-2).
func TestLauncherKeepsItsAddressesWithoutPersistence(t *testing.T) {
	inWorld(t, func(w *world) {
		guest := w.runningVM().guest
		had := guest.uses[podNet]
		w.togglePersistence()
		w.newSandbox(guest)
		if got, err := w.attach(w.plain, guest, podNet); err != nil || !slices.Equal(got, had) {
			t.Errorf("got %v, %v; want %v", got, err, had)
		}
	})
}

// The target of a migration has made the source's addresses the VM's, which the source's agent has not seen.
func TestRepeatedADDWithoutPersistenceRereadsItsAddresses(t *testing.T) {
	inWorld(t, func(w *world) {
		agent, v := w.agent(nodeA), w.create("a", "b-c")
		w.togglePersistence()
		w.must(w.add(w.start(v, nodeA))(agent))
		v.boot()
		w.togglePersistence()
		w.do(w.add(w.migrate(v, nodeB)))
		w.togglePersistence()
		had := v.source.uses[podNet]
		if got, err := w.attach(agent, v.source, podNet); err != nil || !slices.Equal(got, had) {
			t.Errorf("%v, %v after %v", got, err, had)
		}
	})
}

// Only a repeated ADD without persistence pays for a list of the node's blocks. For the others, the agent's cache is enough.
func TestOtherADDsListNoBlocks(t *testing.T) {
	for name, prepare := range map[string]func(*world, process, *pod){
		"the first, without persistence":   func(w *world, _ process, _ *pod) { w.togglePersistence() },
		"a repeated one, with persistence": func(w *world, agent process, p *pod) { w.must(w.add(p)(agent)) },
	} {
		inWorld(t, func(w *world) {
			agent, p := w.agent(nodeA), w.start(w.create("a", "b-c"), nodeA)
			w.must(w.add(w.newPod(nodeA))(agent)) // fills the cache
			prepare(w, agent, p)
			before := len(agent.faults.Ops())
			w.must(w.add(p, podNet)(agent))
			calls := agent.faults.Ops()[before:]
			if slices.ContainsFunc(calls, func(op memstore.Op) bool { return op.Verb == memstore.List && op.Table == "blocks" }) {
				t.Errorf("%s: %v", name, calls)
			}
		})
	}
}

// A stopped VM has addresses on another network and interface. The ADD neither gets nor releases them (INV-2).
func TestADDLeavesOtherNetworksAlone(t *testing.T) {
	inWorld(t, func(w *world) {
		v := w.create("a", "b-c")
		v.interfaces = map[string]string{"blue": "eth0"}
		had := w.run(v).guest.uses["blue"]
		w.do(w.stop(v))
		v.interfaces = map[string]string{podNet: "net1"}
		got, err := w.attach(w.plain, w.start(v, nodeA), podNet)
		if err != nil || slices.Contains(had, got[0]) {
			t.Errorf("got %v, %v; the other network has %v", got, err, had)
		}
	})
}

func TestReceiverWithAClaimStartsWithoutPersistence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.togglePersistence()
		v := w.create("a", "b-c")
		receiver := w.start(v, nodeA)
		v.vmi.Decentralized, receiver.MigrationUID = true, "m1"
		_, err := w.attach(w.plain, receiver, podNet, func(r *ipam.Request) { r.Owner.Keeper = block.NewKeeper(block.ClaimKind, "disk") })
		w.must(err)
	})
}

// A launcher has an ordinary address, and its repeated ADD asks for a second family too. The address in use must
// not be released as a surplus of the request for the second one (INV-2).
func TestOrdinaryAddressStaysWhenAFamilyIsAdded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.num6 = 0
		guest := w.olderVM().guest
		w.num6 = 1
		if got, err := w.attach(w.plain, guest, podNet); err != nil || len(got) != 2 || got[0] != guest.uses[podNet][0] {
			t.Errorf("got %v, %v after %v", got, err, guest.uses[podNet])
		}
	})
}
