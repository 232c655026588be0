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
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// scene is a migration from node a to node b, as the monitor of b sees it.
type scene struct {
	*Monitor
	faults *memstore.Faults
	addr   netip.Addr
	gone   chan struct{}

	mu            sync.Mutex
	target        vmipam.Launcher
	live, watched vmipam.Instance
	unreadable    error
}

// newScene returns when the monitor has seen the waiting target.
func newScene(t *testing.T) *scene {
	store, faults := memstore.New(memstore.Options{}).Client("b")
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	s := &scene{faults: faults, gone: make(chan struct{}, 1), live: instance(vmipam.Migration{})}
	lib := ipam.New(store, ipam.Options{})
	s.Monitor = New(Agent{
		Node: "b", Pods: s.pods, Live: s, IPAM: lib, VMs: vmipam.New(lib, store, nil), Log: slog.New(slog.DiscardHandler),
		Join: func(context.Context) (func(), error) { return func() {}, nil }, Promoted: func(error) {},
	})
	for _, pod := range []struct{ node, migration string }{{"a", ""}, {"b", "m"}} {
		s.target = vmipam.Launcher{VMI: "db", VMIUID: "i", MigrationUID: pod.migration}
		got, err := s.agent.VMs.Attach(t.Context(), s, s.target, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: pod.node},
			Owner: block.Owner{Network: "net", Namespace: "shop", Pod: pod.node, PodUID: pod.node, ContainerID: pod.node, IfName: "eth0"},
		}})
		if err != nil {
			t.Fatal(err)
		}
		s.addr = got.V4[0].Addr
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
	return []kube.PodState{{Namespace: "shop", Name: "b", Meta: kube.Meta{UID: "b", Launcher: new(s.target)}}}
}

func (s *scene) Instance(context.Context, string, string) (vmipam.Instance, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unreadable != nil {
		return vmipam.Instance{}, s.unreadable
	}
	return s.live, nil
}

func (s *scene) Fate(context.Context, block.Owner) (vmipam.Fate, error) { return vmipam.Alive, nil }

type watch struct{ *scene }

func (watch) Run(context.Context) {}

func (w watch) Gone() <-chan struct{} { return w.gone }

func (w watch) Get(string) (vmi vmipam.Instance, is, current bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watched, w.watched.UID != "", true
}

// promotedAfter returns the number of timed passes until b is the active owner, or never.
func (s *scene) promotedAfter(t *testing.T) int {
	for passes := range never {
		synctest.Wait()
		at, err := s.agent.IPAM.AssignmentAttributes(t.Context(), s.addr)
		if err != nil {
			t.Fatal(err)
		}
		if at.Active.Node == "b" {
			return passes
		}
		<-time.After(poll)
	}
	return never
}

const never = 10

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
		{"only the annotation can be read", func(s *scene) { s.target.Arrived, s.unreadable = true, errors.New("forbidden") }, 0},
		{"the store fails once", func(s *scene) { s.watched = ready; s.faults.PlanRead(s.faults.Reads()+2, memstore.ErrUnreachable) }, 1},
		{"the annotation is of a failed migration", func(s *scene) { s.target.Arrived, s.live = true, failed }, never},
		{"an earlier migration has switched", func(s *scene) { s.live, s.watched = earlier, earlier }, never},
		{"the instance is gone", func(s *scene) { s.unreadable = errors.New("not found"); s.gone <- struct{}{} }, never},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene(t)
				s.mu.Lock()
				tt.change(s)
				s.mu.Unlock()
				s.Hurry()
				if got := s.promotedAfter(t); got != tt.passes {
					t.Errorf("promoted after %d timed passes, want %d", got, tt.passes)
				}
			})
		})
	}
}
