// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"os"
	"testing"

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
