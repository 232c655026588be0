// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/internal/ledger"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/selection"
	"github.com/allod/allod/ipam/block"
)

func TestRecordOfAnUnaskedInterfaceEndsWithItsReport(t *testing.T) {
	withdraw := func(s testSpace) { s.pods[0].Secondary = nil }
	for _, tt := range []struct {
		name, networks string
		hasRuntime     bool
		change         func(testSpace)
		record, entry  string
	}{
		{"it is still reported", "", true, func(testSpace) {}, "u1", "u1?"},
		{"withdrawn", "", true, withdraw, "", ""},
		{"withdrawn without a runtime", "", false, withdraw, "", ""},
		{"the pod has it all the same", "", true, func(s testSpace) { withdraw(s); s.inNamespace = append(s.inNamespace, addr2) }, "u1", "u1?"},
		{"only eth0 has it", "", true, func(s testSpace) { withdraw(s); s.pods[0].IPs[0] = addr2 }, "", ""},
		{"its namespace is not seen", "", true, func(s testSpace) { withdraw(s); s.inNamespace = nil }, "u1", "u1?"},
		{"the kernel refuses", "", true, func(s testSpace) { withdraw(s); s.errs["ListAddressesBeside"] = os.ErrPermission }, "u1", "u1?"},
		{"the pod reports no IP yet", "", true, func(s testSpace) { withdraw(s); s.pods[0].IPs = nil }, "u1", "u1?"},
		{"a backup has another address", "", true, func(s testSpace) { s.pods[0].Secondary[0].Addr = addr3 }, "u1", "u1?"},
		{"the annotation is gone", "", true, func(s testSpace) { withdraw(s); s.pods[0].HasNetworkStatus = false }, "u1", "u1?"},
		{"only the watch lacks it", "", true, func(s testSpace) { s.livePods = append(s.livePods, s.pods...); withdraw(s) }, "u1", "u1?"},
		{"the pod asks for the interface", "other", false, withdraw, "unnamed", ""},
		{"the pod asks for the network", "lan@data", false, withdraw, "unnamed", ""},
		{"the pod had asked", "lan", true, func(s testSpace) { withdraw(s); s.pods[0].Networks = nil }, "u1", "u1?"},
		{"another interface has it", "", true, func(s testSpace) { s.pods[0].Secondary[0].Interface = "net2" }, "u1", "u1?"},
		{"an interface has no name", "", true, func(s testSpace) { s.pods[0].Secondary[0] = kubefacts.ReportedAddress{Addr: addr3} }, "u1", "u1?"},
		{"only another pod lacks it", "", true, func(s testSpace) { withdraw(s); s.pods[0].UID = "u2" }, "u1", "u1?"},
		{"an entry confirms it", "", false, func(s testSpace) {
			withdraw(s)
			must(s.t, s.Books.Ledger.Put(with(entryOf("u1", "10.0.0.2"), asGuess)))
		}, "unnamed", "u1?"},
		{"withdrawn beside other spaces", "", true, func(s testSpace) {
			withdraw(s)
			e := with(entryOf("u2", "10.0.0.2"), inBlue)
			must(s.t, s.Books.Ledger.Put(e), s.Books.Ledger.Put(with(e, func(e *ledger.Entry) { e.Space, e.IsUnasked = "red", true })))
		}, "", "u2u2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSpace(t)
			s.pods = []kube.PodState{adoptPod("u1", "192.0.2.1", func(p *kube.PodState) {
				p.Networks, p.HasNetworkStatus, s.inNamespace = selection.Parse(tt.networks, "shop"), true, p.IPs
				p.Secondary = []kubefacts.ReportedAddress{{Addr: addr2, Interface: "net1", Definition: "lan"}}
			})}
			if tt.hasRuntime {
				s.sandboxes = ready("u1")
			}
			must(t, s.book(addr2, with(reportedSlot(), func(s *block.Slot) { s.Active.IfName = "net1" })), s.compare())
			tt.change(s)
			must(t, s.compare(), s.compare())
			s.wantHolders(addr2, tt.record, tt.entry)
		})
	}
}

func TestWithdrawalEndsNothingElse(t *testing.T) {
	onNet1 := func(s *block.Slot) { s.Active.IfName = "net1" }
	for name, slot := range map[string]block.Slot{"withdrawn": with(reportedSlot(), onNet1), "eth0": reportedSlot(), "a device": with(deviceOf("u1", "10.0.0.2").Slot, onNet1)} {
		s := newSpace(t)
		s.pods = []kube.PodState{adoptPod("u1", "192.0.2.1", func(p *kube.PodState) { p.HasNetworkStatus, s.inNamespace = true, p.IPs })}
		must(t, s.Books.Ledger.Put(with(entryOf("u2", "10.0.0.3"), func(e *ledger.Entry) { e.IsUnasked = true })))
		must(t, s.book(addr2, slot), s.Cache.Reread(t.Context()), s.adopter.endWithdrawn(t.Context()))
		if h := s.readRecord(addr2); (h.State == block.Allocated) == (name == "withdrawn") {
			t.Errorf("%s: the record is %+v", name, h)
		}
		s.wantHolders(addr3, "", "u2")
	}
}

// A corrected annotation changes no block, so nothing else would start the comparison.
func TestWithdrawalIsNoticedEachMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpace(t)
		must(t, s.book(addr2, with(reportedSlot(), func(s *block.Slot) { s.Active.IfName = "net1" })), s.compare())
		s.pods = []kube.PodState{adoptPod("u1", "192.0.2.1", func(p *kube.PodState) { p.HasNetworkStatus, s.inNamespace = true, p.IPs })}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if must(t, s.compareEachMinute(ctx)); !s.Compared.IsShut() {
			t.Error("no comparison is due")
		}
	})
}
