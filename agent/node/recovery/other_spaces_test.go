// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// A space that wrongly ignores a report gives the pod's address to a new pod (INV-1).
func TestOnlyACompleteRecordAccountsForAReport(t *testing.T) {
	complete := with(heldBy("u1", "c1", "10.0.0.1"), func(h *ipam.Holding) { h.Active.IfName = vmipam.FirstInterface })
	for name, tt := range map[string]struct {
		change    func(*ipam.Holding)
		isIgnored bool
	}{
		"complete":                  {func(*ipam.Holding) {}, true},
		"the target of a migration": {func(h *ipam.Holding) { h.Active, h.Alternate = block.Owner{}, h.Active }, true},
		"a guess":                   {func(h *ipam.Holding) { h.Active.ContainerID = "" }, false},
		"another interface":         {func(h *ipam.Holding) { h.Active.IfName = "net1" }, false},
		"another pod":               {func(h *ipam.Holding) { h.Active.PodUID = "u2" }, false},
		"another address":           {func(h *ipam.Holding) { h.Addr = h.Addr.Next() }, false},
	} {
		pods := []kube.PodState{adoptPod("u1", "10.0.0.1", nil)}
		got := kube.ListAllReported(withoutRecorded(pods, []ipam.Holding{with(complete, tt.change)}))
		if (len(got) == 0) != tt.isIgnored || !slices.Equal(pods[0].IPs, []netip.Addr{complete.Addr}) {
			t.Errorf("%s: %v are left, and the caller's pod has %v", name, got, pods[0].IPs)
		}
	}
}

// Another space would take a guess with a container ID for the truth, and leave the address free (INV-1).
func TestGuessLosesItsSandbox(t *testing.T) {
	h := heldBy("u1", "c1", "10.0.0.1")
	overlapping := otherSpaces{pools: []pool.Pool{activePool("a", "10.0.0.0/24")}}
	for name, tt := range map[string]struct {
		others  otherSpaces
		u       usage.Use
		lost    []ipam.Holding
		isGuess bool
	}{
		"another space has such a pool": {overlapping, usage.OfHolding(h), []ipam.Holding{heldBy("u2", "c2", "10.0.0.1")}, true},
		"outside the default space":     {otherSpaces{own: "blue"}, usage.OfHolding(h), nil, true},
		"the other pools lie elsewhere": {otherSpaces{pools: []pool.Pool{activePool("a", "10.1.0.0/24")}}, usage.OfHolding(h), nil, false},
		"this space has had it":         {overlapping, usage.OfHolding(h), []ipam.Holding{h}, false},
		"a tunnel":                      {overlapping, with(usage.OfHolding(h), func(u *usage.Use) { u.Type = block.VXLANTunnel }), nil, false},
		"a device":                      {overlapping, with(usage.OfHolding(h), func(u *usage.Use) { u.Type, u.Handle = block.DRA, "dra.c" }), nil, false},
	} {
		uses := []usage.Use{tt.u}
		if tt.others.markGuesses(uses, tt.lost); uses[0].IsGuess != tt.isGuess || (uses[0].Booking().Owner.ContainerID == "") != tt.isGuess {
			t.Errorf("%s: got %+v", name, uses[0])
		}
	}
}

// Two pods have one address in two spaces. If the record of one stayed retained, its successor would get the address
// without waiting for it to end (INV-1).
func TestRetainedRecordFindsItsPodAmongGuesses(t *testing.T) {
	for _, uid := range []string{"u1", "u2"} {
		earlier := with(sandboxOwner(uid), func(o *block.Owner) {
			o.PodUID, o.ContainerID, o.Node, o.Keeper = "u0", "", "", "StatefulSet.apps/db"
		})
		l := &adoptLibrary{answers: map[string]error{"10.0.0.1": ipam.ErrAddressInUse}}
		store := &oneRecord{adoptLibrary: l, slot: block.Slot{State: block.Allocated, Type: block.Sticky, Handle: earlier.StickyHandle(), Active: earlier}}
		a := adopterOn(l, adoptPod("u1", "10.0.0.1", nil), adoptPod("u2", "10.0.0.1", nil))
		a.ipam = store
		a.answers.isGone = func(context.Context, block.Owner) (bool, error) { return false, nil }
		a.readOtherSpaces = func(context.Context) (otherSpaces, error) { return otherSpaces{own: "blue"}, nil }
		if err := a.compareWithStore(t.Context()); err != nil || store.slot.Retained() || store.slot.Active.PodUID != uid {
			t.Errorf("kept for pod-%s: %v; the record is %+v", uid, err, store.slot)
		}
	}
}

// An annotation can be forged, so it must not get a free address that a status reports too (INV-2).
func TestFurtherGuessComesLast(t *testing.T) {
	forger := adoptPod("u1", "192.0.2.1", func(p *kube.PodState) {
		p.Secondary = []kubefacts.ReportedAddress{{Addr: netip.MustParseAddr("10.0.0.1"), Interface: "net1"}}
	})
	for space, want := range map[string][]string{"": {"10.0.0.1 shop.pod-u2"}, "blue": {"10.0.0.1 shop.pod-u2", "10.0.0.1 shop.pod-u1"}} {
		l := &adoptLibrary{}
		a := adopterOn(l, forger, adoptPod("u2", "10.0.0.1", nil))
		a.listPools = func(context.Context) ([]pool.Pool, error) { return []pool.Pool{activePool("a", "10.0.0.0/24")}, nil }
		a.readOtherSpaces = func(context.Context) (otherSpaces, error) { return otherSpaces{own: space}, nil }
		if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, want) {
			t.Errorf("space %q: %v; the attempts were %q", space, err, l.assigned)
		}
	}
}

// If the comparison were not repeated, the record would stay retained while its pod runs.
func TestFailedFurtherGuessFailsTheComparison(t *testing.T) {
	a := adopterOn(&adoptLibrary{}, adoptPod("u1", "10.0.0.1", nil), adoptPod("u2", "10.0.0.1", nil))
	a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) {
		return map[string]sweep.Sandbox{"c1": {ID: "c1", PodUID: "u1"}, "c2": {ID: "c2", PodUID: "u2"}}, nil
	}
	a.readOtherSpaces = func(context.Context) (otherSpaces, error) { return otherSpaces{own: "blue"}, nil }
	a.isDelQueued = func(of agentapi.Attachment) (bool, error) {
		if of.ContainerID == "c2" {
			return false, memstore.ErrUnreachable
		}
		return false, nil
	}
	if err := a.compareWithStore(t.Context()); err == nil {
		t.Error("the comparison has succeeded")
	}
}

func TestContestedAddressIsWithheldWhileItsPodUsesIt(t *testing.T) {
	for name, tt := range map[string]struct {
		pod    kube.PodState
		hadDel bool
		want   int
	}{
		"it runs":                    {pod: adoptPod("u1", "10.0.0.1", nil), want: 1},
		"it had a DEL":               {pod: adoptPod("u1", "10.0.0.1", nil), hadDel: true},
		"it reports another address": {pod: adoptPod("u1", "10.0.0.2", nil)},
		"it is gone":                 {pod: adoptPod("u2", "10.0.0.1", nil)},
	} {
		a := adopterOn(nil, tt.pod)
		a.hadDel = func(block.Owner) bool { return tt.hadDel }
		a.setContested([]usage.Use{usage.OfHolding(heldBy("u1", "c1", "10.0.0.1"))})
		if got := a.listContested(); len(got) != tt.want {
			t.Errorf("%s: withheld: %v", name, got)
		}
	}
}

// unreadablePools are Spaces whose pools cannot be listed.
type unreadablePools struct{ Spaces }

func (unreadablePools) ListAllPools(context.Context) ([]pool.Pool, error) {
	return nil, memstore.ErrUnreachable
}

// Without the pools of the other spaces, a guess would pass for a certain record (INV-1).
func TestComparisonNeedsThePoolsOfOtherSpaces(t *testing.T) {
	s := &Space{node: New(Agent{Spaces: unreadablePools{}})}
	if got, err := s.readOtherSpaces(t.Context()); err == nil {
		t.Errorf("got %+v", got)
	}
}

// A pod with a static address would otherwise wait for its own report to end.
func TestPodWithoutASandboxContestsNothing(t *testing.T) {
	p := with(adoptPod("u1", "10.0.0.1", nil), func(p *kube.PodState) { p.LacksSandbox = true })
	for readySandbox, want := range map[string]int{"": 0, "c1": 1} {
		a := adopterOn(nil, p)
		a.setContested([]usage.Use{usage.OfHolding(heldBy("u1", readySandbox, "10.0.0.1"))})
		if got := a.listContested(); len(got) != want {
			t.Errorf("sandbox %q: withheld: %v", readySandbox, got)
		}
	}
}
