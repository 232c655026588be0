// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/selection"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

func onlyForTeam(s *pool.Spec) { s.NamespaceSelector = "team=x" }

func TestReportOfThisNodeOnlyWithholds(t *testing.T) {
	annotate := func(networks string) func(testSpace) {
		return func(s testSpace) {
			p := &s.pods[0]
			p.IPs, p.Networks, p.Secondary = nil, selection.Parse(networks, "shop"), []kubefacts.ReportedAddress{{Addr: addr2, Interface: "net1"}}
		}
	}
	for _, tt := range []struct {
		name     string
		change   func(testSpace)
		selector string
		want     int
	}{
		{"its status", func(testSpace) {}, "team=x", 1},
		{"the pod has ended", func(s testSpace) { s.pods[0].Terminal = true }, "", 0},
		{"it has no sandbox", func(s testSpace) { s.pods[0].LacksSandbox = true }, "", 0},
		{"the node's own address", func(s testSpace) { s.pods[0].HostNetwork = true }, "", 0},
		{"it had a DEL", func(s testSpace) { s.hadDel = true }, "", 0},
		{"its entry has another address", func(s testSpace) { must(s.t, s.add(sandboxOwner("u1"), addr3)) }, "", 0},
		{"a network that it asks for", annotate("lan"), "", 1},
		{"a forged network", annotate(""), "", 0},
		{"another team's pool", annotate("lan"), "team=x", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSpace(t, func(spec *pool.Spec) { spec.NamespaceSelector = tt.selector })
			s.pods, s.sandboxes = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}, ready("u1")
			tt.change(s)
			must(t, s.compare())
			if got, err := s.listWithheld(t.Context(), testBlock, ""); err != nil || len(got) != tt.want {
				t.Errorf("withheld: %v, %v", got, err)
			}
			s.wantHolders(addr2, "", "")
		})
	}
}

// Case S6: the runtime knows a static pod by another UID than the API server does.
func TestEntryOfAStaticPod(t *testing.T) {
	p := adoptPod("u1", "10.0.0.2", func(p *kube.PodState) {
		p.Annotations = map[string]string{"kubernetes.io/config.mirror": "hash", "kubernetes.io/config.hash": "hash"}
	})
	if e := entryOf("hash", "10.0.0.2"); !isPodOf(e, p) || isPodOf(e, with(p, func(p *kube.PodState) { p.Namespace = "other" })) {
		t.Error("the hash must count, and only in the entry's namespace")
	}
}

func TestMayOutlive(t *testing.T) {
	open, closed, taken := newSpace(t), newSpace(t, onlyForTeam), newSpace(t)
	must(t, taken.Books.Ledger.Put(entryOf("u2", "10.0.0.2")))
	added := heldBy("u1", "10.0.0.2")
	reported := with(added, func(h *ipam.Holding) { h.Slot = reportedSlot() })
	for _, tt := range []struct {
		name string
		s    testSpace
		h    ipam.Holding
		want bool
	}{
		{"from an ADD", closed, added, true},
		{"from a report", open, reported, true},
		{"from a report, in another team's pool", closed, reported, false},
		{"another sandbox has it", taken, added, false},
	} {
		if got := tt.s.MayOutlive(t.Context(), adoptPod("u1", "10.0.0.2", nil), tt.h); got != tt.want {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}
