// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

func newDualStackSpace(t *testing.T) (testSpace, netip.Addr) {
	s, v6 := newSpace(t), netip.MustParseAddr("fd00::2")
	p, err := s.mem.Store().Pools.Create(t.Context(), "v6", pool.Pool{Name: "v6", Spec: pool.Spec{CIDR: netip.MustParsePrefix("fd00::/120")}.WithDefaults()})
	must(t, err)
	s.adopter.pools.seePool(p.Value)
	s.pods, s.sandboxes = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.IPs = append(p.IPs, v6) })}, ready("u1")
	return s, v6
}

func TestSecondFamilyJoinsItsEntry(t *testing.T) {
	s, v6 := newDualStackSpace(t)
	must(t, s.book(addr2, reportedSlot()), s.compare(), s.book(v6, reportedSlot()), s.compare(), s.compare())
	s.wantHolders(v6, "u1", "u1?")
}

func TestEntryDisprovesNoOtherFamily(t *testing.T) {
	s, v6 := newDualStackSpace(t)
	must(t, s.book(addr2, slotOf(sandboxOwner("u1"))), s.compare(), s.book(v6, reportedSlot()), s.compare())
	if s.readRecord(v6).State != block.Allocated {
		t.Error("the IPv6 address of a running pod was released")
	}
}

func TestFamilyWithoutAnEntryIsWithheld(t *testing.T) {
	s, v6 := newDualStackSpace(t)
	must(t, s.book(addr2, slotOf(sandboxOwner("u1"))), s.compare())
	if err := s.add(sandboxOwner("u2"), v6); err == nil {
		t.Error("another pod has got the IPv6 address")
	}
}

func TestGCLeavesAGuessedEntry(t *testing.T) {
	s := newSpace(t)
	must(t, s.Recorder.Ledger.Put(with(entryOf("u1", "10.0.0.2"), func(e *ledger.Entry) { e.IsGuess = true })))
	_, err := s.Recorder.BeginGC(t.Context(), agentapi.GCRequest{Network: "net"}) // the real network has another name
	must(t, err)
	s.wantHolders(addr2, "", "u1?")
}
