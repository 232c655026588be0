// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func onlyForTeam(s *pool.Spec) { s.NamespaceSelector = "team=x" }

func TestReportOfThisNodeOnlyWithholds(t *testing.T) {
	annotate := func(networks string) func(testSpace) {
		return func(s testSpace) {
			p := &s.pods[0]
			p.IPs, p.Networks, p.Secondary = nil, multus.ParseNetworks(networks, "shop"), []kube.ReportedAddress{{Addr: addr2, Interface: "net1"}}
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
		{"only its other interface has an entry", func(s testSpace) { annotate("lan")(s); must(s.t, s.add(sandboxOwner("u1"), addr3)) }, "", 1},
		{"beside other pods", func(s testSpace) {
			s.pods = append(s.pods, adoptPod("u2", "10.0.0.3", nil), adoptPod("u3", "10.0.0.4", func(p *kube.PodState) { p.Namespace, p.Name = "lab", "pod-u1" }))
		}, "", 3},
		{"another team's pool", annotate("lan"), "team=x", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSpace(t, func(spec *pool.Spec) { spec.NamespaceSelector = tt.selector })
			s.pods, s.sandboxes = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}, ready("u1")
			tt.change(s)
			must(t, s.compare())
			if got, err := s.listWithheld(t.Context(), Applicant{}, testBlock, ""); err != nil || len(got) != tt.want {
				t.Errorf("withheld: %v, %v", got, err)
			}
			s.wantHolders(addr2, "", "")
		})
	}
}

// A pod of another plugin's network must not keep a sticky pod or a VM on its node from restarting.
func TestOwnPodOnAnotherNetworkWithholdsNoKeptAddress(t *testing.T) {
	s := newSpace(t)
	s.pods, s.podNetwork = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}, inuse.AssumePodNetwork(true)
	for kept, want := range map[netip.Addr]int{addr2: 0, addr3: 1} {
		if got, err := s.listOwnReports(t.Context(), blockQuery{cidr: testBlock, kept: kept}); err != nil || len(got) != want {
			t.Errorf("%s is kept: withheld: %v, %v", kept, got, err)
		}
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
	must(t, taken.Recorder.Ledger.Put(entryOf("u2", "10.0.0.2")))
	own := newSpace(t)
	must(t, own.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")), own.Recorder.Ledger.Put(with(entryOf("u2", "10.0.0.2"), inBlue)))
	narrow := newSpace(t, func(s *pool.Spec) { s.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.3"}}} })
	limited := newSpace(t)
	hosts := []pool.MACReservation{{MAC: "02:00:00:00:00:01", Addrs: []netip.Addr{addr2}}}
	_, err := limited.mem.Store().Reservations.Create(t.Context(), "vms", pool.Reservation{Name: "vms", Hosts: hosts, NamespaceSelector: "team=x"})
	must(t, err)
	added := heldBy("u1", "10.0.0.2")
	reported := with(added, func(h *ipam.Allocation) { h.Slot = reportedSlot() })
	for _, tt := range []struct {
		name string
		s    testSpace
		h    ipam.Allocation
		want bool
	}{
		{"from an ADD", closed, added, true},
		{"from a report", open, reported, true},
		{"from a report, in another team's pool", closed, reported, false},
		{"from an ADD, reserved for another team", limited, added, true},
		{"from a report, reserved for another team", limited, reported, false},
		{"from an ADD, outside the ranges", narrow, added, true},
		{"from a report, outside the ranges", narrow, reported, false},
		{"another sandbox has it", taken, added, false},
		{"its own entry, and one in another space", own, added, true},
	} {
		if got := tt.s.MayOutlive(t.Context(), adoptPod("u1", "10.0.0.2", nil), tt.h); got != tt.want {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}

// A pool's activation also records the IP of a pod on another network with the same subnet. That record must end with
// the pod (INV-3).
func TestRecordFromAReportOutlivesOnlyOnAServedNetwork(t *testing.T) {
	const (
		served     = `{"cniVersion": "1.0.0", "type": "bridge", "ipam": {"type": "allod"}}`
		inBlue     = `{"cniVersion": "1.0.0", "type": "bridge", "ipam": {"type": "allod", "addressSpace": "blue"}}`
		ofAnother  = `{"cniVersion": "1.0.0", "type": "bridge", "ipam": {"type": "host-local"}}`
		unreadable = ""
	)
	onPodNetwork := adoptPod("u1", "10.0.0.2", nil)
	onFirst := with(onPodNetwork, func(p *kube.PodState) { p.FirstNetwork = multus.ParseNetworks("lan", "shop") })
	onSecond := adoptPod("u1", "192.0.2.1", func(p *kube.PodState) {
		p.Networks, p.Secondary = multus.ParseNetworks("lan", "shop"), []kube.ReportedAddress{{Addr: addr2, Interface: "net1"}}
	})
	for name, tt := range map[string]struct {
		pod                 kube.PodState
		config              string
		err                 error
		isWithoutPodNetwork bool
		want                bool
	}{
		"Allod's network":                  {pod: onSecond, config: served, isWithoutPodNetwork: true, want: true},
		"another plugin's network":         {pod: onSecond, config: ofAnother},
		"another address space":            {pod: onSecond, config: inBlue},
		"an unreadable configuration":      {pod: onSecond, config: unreadable, want: true},
		"no permission to read it":         {pod: onSecond, err: apierrors.NewForbidden(schema.GroupResource{}, "lan", nil), want: true},
		"a read that may succeed later":    {pod: onSecond, err: context.DeadlineExceeded},
		"Allod's pod network":              {pod: onPodNetwork, want: true},
		"another plugin's pod network":     {pod: onPodNetwork, isWithoutPodNetwork: true},
		"Allod's network on eth0":          {pod: onFirst, config: served, isWithoutPodNetwork: true, want: true},
		"another plugin's network on eth0": {pod: onFirst, config: ofAnother},
		"the pod reports another IP now":   {pod: adoptPod("u1", "10.0.0.3", nil)},
	} {
		s := newSpace(t)
		s.podNetwork = inuse.AssumePodNetwork(tt.isWithoutPodNetwork)
		s.node.agent.Networks.ReadConfig = func(context.Context, multus.Network) (string, error) { return tt.config, tt.err }
		h := heldBy("u1", "10.0.0.2")
		if !s.MayOutlive(t.Context(), tt.pod, h) {
			t.Errorf("%s: the record of an ADD must not depend on the configuration", name)
		}
		h.Slot = reportedSlot()
		if got := s.MayOutlive(t.Context(), tt.pod, h); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestEntryOfTheOtherLauncherLetsARecordOutlive(t *testing.T) {
	s := newSpace(t)
	must(t, s.Recorder.Ledger.Put(launcherEntry()))
	for instance, want := range map[string]bool{"vmi": true, "other": false} {
		pod := adoptPod("u2", "10.0.0.2", func(p *kube.PodState) { p.Launcher = &vmipam.Launcher{VMIUID: instance} })
		if got := s.MayOutlive(t.Context(), pod, heldBy("u2", "10.0.0.2")); got != want {
			t.Errorf("%s: got %t", instance, got)
		}
	}
}

func TestEntryWithoutAUIDGoesByTheName(t *testing.T) {
	e := with(entryOf("u1", "10.0.0.2"), func(e *ledger.Entry) { e.PodUID = "" })
	if !isPodOf(e, adoptPod("u1", "10.0.0.2", nil)) || isPodOf(e, adoptPod("u2", "10.0.0.2", nil)) {
		t.Error("the entry must belong to pod-u1 alone")
	}
}
