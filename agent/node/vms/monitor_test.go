// SPDX-License-Identifier: Apache-2.0

package vms

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// scene is a migration from node a to node b, as the monitor of one of them sees it. Each pod has
// the name of its node.
type scene struct {
	*Monitor
	faults *memstore.Faults
	addr   netip.Addr
	gone   chan struct{}

	mu            sync.Mutex
	pod           kube.PodState // on the monitor's node
	holderState   vmipam.HolderState
	live, watched vmipam.Instance
	unreadable    error
}

// newScene returns when the monitor of node has seen its pod as the alternate owner. So for node a, the
// owners have been swapped.
func newScene(t *testing.T, node string) *scene {
	store, faults := memstore.New(memstore.Options{}).Client(node)
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	s := &scene{faults: faults, gone: make(chan struct{}, 1), live: instance(vmipam.Migration{})}
	lib := ipam.New(store, ipam.Options{})
	spaces := []Space{{IPAM: lib, VMs: vmipam.New(lib, store, nil)}}
	s.Monitor = New(Agent{
		WithTimeout: context.WithTimeout,

		Node: node, Pods: s.pods, Live: s, Spaces: func() []Space { return spaces }, Log: slog.New(slog.DiscardHandler),
		LockHost: func(context.Context) (func(), error) { return func() {}, nil }, Promoted: func(error) {},
	})
	for _, pod := range []struct{ node, migration string }{{"a", ""}, {"b", "m"}} {
		launcher := vmipam.Launcher{VMI: "db", VMIUID: "i", MigrationUID: pod.migration}
		if pod.node == node {
			s.pod = kube.PodState{Namespace: "shop", Name: node, Meta: kube.Meta{UID: node, Launcher: &launcher}}
		}
		got, err := s.agent.Spaces()[0].VMs.Attach(t.Context(), s, launcher, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: pod.node},
			Owner: block.Owner{Network: "net", Namespace: "shop", Pod: pod.node, PodUID: pod.node, ContainerID: pod.node, IfName: "eth0"},
		}}.ToRequest(), nil)
		if err != nil {
			t.Fatal(err)
		}
		s.addr = got.V4[0].Addr
	}
	if node == "a" {
		if err := s.agent.Spaces()[0].VMs.EnsureActiveVMOwnerAttrs(t.Context(), s.addr, s.readOwners(t).Alternate); err != nil {
			t.Fatal(err)
		}
	}
	s.Arrivals = watch{s}
	go func() { _ = s.Run(t.Context()) }()
	s.Hurry()
	synctest.Wait()
	return s
}

func instance(m vmipam.Migration) vmipam.Instance {
	return vmipam.Instance{Namespace: "shop", Name: "db", UID: "i", VMUID: "v", Node: "a", Migration: m}
}

func (s *scene) pods() []kube.PodState {
	s.mu.Lock()
	defer s.mu.Unlock()
	pod := s.pod
	pod.Launcher = new(*pod.Launcher)
	return []kube.PodState{pod}
}

func (s *scene) Instance(context.Context, string, string) (vmipam.Instance, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unreadable != nil {
		return vmipam.Instance{}, s.unreadable
	}
	return s.live, nil
}

func (s *scene) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holderState, nil
}

type watch struct{ *scene }

func (watch) Run(context.Context) {}

func (w watch) Gone() <-chan struct{} { return w.gone }

func (w watch) Get(string) (vmi vmipam.Instance, is, current bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watched, w.watched.UID != "", true
}

func (s *scene) readOwners(t *testing.T) ipam.Attributes {
	at, err := s.agent.Spaces()[0].IPAM.AssignmentAttributes(t.Context(), s.addr)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// promotedAfter changes the scene, and returns the number of timed passes until the monitor's pod is the
// active owner, or never.
func (s *scene) promotedAfter(t *testing.T, change func(*scene)) int {
	<-time.After(loop.UntilNextBeat(pollInterval)) // so that the count does not depend on the phase of the beat
	synctest.Wait()
	s.mu.Lock()
	change(s)
	s.mu.Unlock()
	s.Hurry()
	for passes := range never {
		synctest.Wait()
		if s.readOwners(t).Active.Node == s.agent.Node {
			return passes
		}
		<-time.After(pollInterval)
	}
	return never
}

const never = 50

func TestWhenTheMonitorPromotes(t *testing.T) {
	ready := instance(vmipam.Migration{UID: "m", TargetPod: "b", TargetNode: "b", Ready: true})
	failed, earlier := ready, ready
	failed.Migration.Failed, earlier.Migration.UID = true, "m0"
	for _, tt := range []struct {
		name   string
		change func(*scene)
		passes int
	}{
		{"the watch shows the switch", func(s *scene) { s.watched = ready }, 0},
		{"the watch has skipped the switch", func(s *scene) { s.live = ready; s.gone <- struct{}{} }, 0},
		{"the watch is dead", func(s *scene) { s.live = ready }, 1},
		{"only the annotation can be read", func(s *scene) { s.pod.Launcher.Arrived, s.unreadable = true, errors.New("forbidden") }, 0},
		{"the store fails once", func(s *scene) { s.watched = ready; s.faults.PlanRead(s.faults.Reads()+2, memstore.ErrUnreachable) }, 1},
		{"the annotation is of a failed migration", func(s *scene) { s.pod.Launcher.Arrived, s.live = true, failed }, never},
		{"an earlier migration has switched", func(s *scene) { s.live, s.watched = earlier, earlier }, never},
		{"the instance is gone", func(s *scene) { s.unreadable = errors.New("not found"); s.gone <- struct{}{} }, never},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := newScene(t, "b").promotedAfter(t, tt.change); got != tt.passes {
					t.Errorf("promoted after %d timed passes, want %d", got, tt.passes)
				}
			})
		})
	}
}

// A migration fails after the switch. The address returns only to a source that can run the guest.
func TestWhenTheAddressReturnsToTheSource(t *testing.T) {
	loseTarget := func(s *scene) { s.live.Migration.TargetLost = time.Now() }
	for _, tt := range []struct {
		name   string
		change func(*scene)
		passes int
	}{
		{"the source has resumed the guest", func(*scene) {}, 1},
		{"post-copy had begun", func(s *scene) { s.live.Migration.PostCopy = true }, never},
		{"the instance has finished", func(s *scene) { s.live.Finished = true }, never},
		{"the instance has moved to the target", func(s *scene) { s.live.Node = "b" }, never},
		{"the source has finished", func(s *scene) { s.pod.Terminal = true }, never},
		{"the source is being deleted", func(s *scene) { s.pod.Deleting = true }, never},
		{"only the API server knows that the source has ended", func(s *scene) { s.holderState = vmipam.Ended }, never},
		{"the target is lost, and the source lives on", loseTarget, int(time.Minute / pollInterval)},
		{"the target is lost, and the source exits slowly", func(s *scene) {
			loseTarget(s)
			time.AfterFunc(55*time.Second, func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.pod.Terminal = true
			})
		}, never},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := newScene(t, "a").promotedAfter(t, func(s *scene) {
					s.live = instance(vmipam.Migration{UID: "m", SourcePod: "a", TargetPod: "b", TargetNode: "b", Ready: true, Failed: true})
					tt.change(s)
				})
				if got != tt.passes {
					t.Errorf("the address returned after %d timed passes, want %d", got, tt.passes)
				}
			})
		})
	}
}

// A VM keeps its address when it stops (INV-2), but must not keep one that its launcher has only reported.
func TestVMAdoptsOnlyWhatItMay(t *testing.T) {
	for _, may := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t, "b")
			l, o := launcher{PodState: s.pods()[0], space: s.agent.Spaces()[0]}, block.Owner{Network: "lan", Namespace: "shop", Pod: "b", PodUID: "b", ContainerID: "b", IfName: "net1"}
			got, err := l.space.IPAM.Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: "b"}, Owner: o}})
			if err != nil {
				t.Fatal(err)
			}
			s.addr = got.V4[0].Addr
			l.held = []ipam.Allocation{{Addr: s.addr, Attributes: s.readOwners(t)}}
			l.space.MayAdopt = func(context.Context, kube.PodState, ipam.Allocation) bool { return may }
			if err := s.adoptAddresses(t.Context(), l); err != nil || s.readOwners(t).OfVM() != may {
				t.Errorf("may adopt: %t; got %+v, %v", may, s.readOwners(t), err)
			}
		})
	}
}
