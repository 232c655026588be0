// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

var reported = withheld.Report{
	Addr: netip.MustParseAddr("10.0.0.5"), Pod: block.Owner{Namespace: "shop", Pod: "web", PodUID: "u1", Node: "node-a", IfName: "net1"},
}

func lan() pool.Pool {
	return pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}
}

// scene has what a Judge reads. At first the pod asks for the network that it reports, and Allod serves that network.
type scene struct {
	pool       pool.Pool
	reserved   []pool.Reservation
	report     withheld.Report
	pod        kube.PodState
	errOfPod   error
	node       owner.Presence
	labels     map[string]string
	config     string // of every NetworkAttachmentDefinition
	podNetwork podnetwork.Network
	reads      int
}

func configOf(ipamType, space string) string {
	return fmt.Sprintf(`{"cniVersion": "1.0.0", "name": "lan", "type": "macvlan", "ipam": {"type": %q, "addressSpace": %q}}`, ipamType, space)
}

func newScene() *scene {
	return &scene{pool: lan(), report: reported, node: owner.Present, config: configOf("allod", ""), labels: map[string]string{"team": "a"}, pod: kube.PodState{
		Namespace: "shop", Name: "web", Meta: kube.Meta{Networks: multus.ParseNetworks("lan", "shop"), UID: "u1", Node: "node-a", Labels: map[string]string{"app": "web"}},
		Secondary: []kube.ReportedAddress{{Addr: reported.Addr, Interface: "net1"}},
	}}
}

func (s *scene) judge() Judge {
	return Judge{
		Space: s.pool.Spec.AddressSpace, Pools: []pool.Pool{s.pool}, Reservations: s.reserved,
		ReadPod: func(context.Context, string, string) (kube.PodState, error) {
			s.reads++
			return s.pod, s.errOfPod
		},
		ReadNode: func(context.Context, string) owner.Presence {
			s.reads++
			return s.node
		},
		NamespaceLabels: func(context.Context, string) map[string]string { return s.labels },
		Networks: &Networks{
			ReadConfig: func(context.Context, multus.Network) (string, error) {
				s.reads++
				return s.config, nil
			},
			ReadPodNetwork: func() podnetwork.Network { return s.podNetwork },
		},
	}
}

func (s *scene) counts(t *testing.T) bool {
	return len(s.judge().Select(t.Context(), []withheld.Report{s.report})) > 0
}

func inStatus(s *scene) {
	s.pod.IPs, s.pod.Secondary, s.report.Pod.IfName = []netip.Addr{reported.Addr}, nil, "eth0"
}

func TestOnlyAPodWithASandboxReports(t *testing.T) {
	if got := ListReports(newScene().pod); !slices.Equal(got, []withheld.Report{reported}) {
		t.Errorf("got %+v", got)
	}
	for name, edit := range map[string]func(*kube.PodState){
		"ended":       func(p *kube.PodState) { p.Terminal = true },
		"on the host": func(p *kube.PodState) { p.HostNetwork = true },
		"no sandbox":  func(p *kube.PodState) { p.LacksSandbox = true },
		"no node":     func(p *kube.PodState) { p.Node = "" },
	} {
		pod := newScene().pod
		edit(&pod)
		if got := ListReports(pod); len(got) > 0 {
			t.Errorf("%s: got %+v", name, got)
		}
		if got := ListReportsToJudge(pod); (len(got) > 0) != pod.LacksSandbox { // a silent kubelet may have started one
			t.Errorf("%s: the Judge gets %+v", name, got)
		}
	}
}

// A true report must keep its address from other pods (INV-1), and a copied annotation must not block another team.
func TestWhichReportsCount(t *testing.T) {
	type edit = func(*scene)
	lacksSandbox := func(s *scene) { s.pod.LacksSandbox = true }
	hasOther := func(s *scene) { s.report.HasOtherAddress = true }
	unasked := func(s *scene) { s.pod.Networks = nil }
	on := func(node owner.Presence) edit { return func(s *scene) { s.node = node } }
	namespaces := func(selector string) edit { return func(s *scene) { s.pool.Spec.NamespaceSelector = selector } }
	pods := func(selector string) edit {
		return func(s *scene) {
			s.pool.Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.0/28"}, PodSelector: selector}}
		}
	}
	outsideRanges := func(s *scene) {
		s.pool.Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.128/25"}}}
	}
	follows := func(addr string) edit {
		return func(s *scene) {
			s.pod.Secondary = slices.Insert(s.pod.Secondary, 0, kube.ReportedAddress{Addr: netip.MustParseAddr(addr), Interface: "net1"})
		}
	}
	for name, tt := range map[string]struct {
		edits []edit
		want  bool
	}{
		"a network that it asks for":      {nil, true},
		"outside the pools":               {[]edit{func(s *scene) { s.report.Addr = netip.MustParseAddr("10.9.0.5") }}, false},
		"outside the ranges":              {[]edit{outsideRanges}, false},
		"the same, but in the status":     {[]edit{outsideRanges, inStatus}, false},
		"the same, and another keeps it":  {[]edit{outsideRanges, func(s *scene) { s.report.HasRecord = true }}, true},
		"the same, for a MAC address":     {[]edit{outsideRanges, func(s *scene) { s.reserved = append(s.reserved, reservationFor(reported.Addr)) }}, true},
		"the interface has a record":      {[]edit{hasOther}, false},
		"the same, in the status":         {[]edit{hasOther, inStatus}, false},
		"the network is not requested":    {[]edit{unasked}, false},
		"the same, and eth0 has it too":   {[]edit{unasked, func(s *scene) { s.pod.IPs = []netip.Addr{reported.Addr} }}, false},
		"on another interface":            {[]edit{func(s *scene) { s.pod.Secondary[0].Interface = "net2" }}, false},
		"it is in the status":             {[]edit{unasked, inStatus, namespaces("team=b")}, true},
		"the pod cannot be read":          {[]edit{unasked, func(s *scene) { s.errOfPod = memstore.ErrUnreachable }}, true},
		"the pod was replaced":            {[]edit{func(s *scene) { s.pod.UID = "u2" }}, false},
		"the second of its family":        {[]edit{follows("10.0.0.4")}, false},
		"the first of its family":         {[]edit{follows("fd00::4")}, true},
		"its team's pool":                 {[]edit{namespaces("team=a")}, true},
		"another team's pool":             {[]edit{namespaces("team=b")}, false},
		"the same, with unknown labels":   {[]edit{namespaces("team=b"), func(s *scene) { s.labels = nil }}, true},
		"the pool excludes its team":      {[]edit{namespaces("team!=a")}, false},
		"its range":                       {[]edit{pods("app=web")}, true},
		"another pod's range":             {[]edit{pods("app=db")}, false},
		"the range excludes it":           {[]edit{pods("app!=web")}, false},
		"its node is deleted":             {[]edit{on(owner.Absent)}, false},
		"its node is out of service":      {[]edit{on(owner.OutOfService)}, false},
		"its node cannot be read":         {[]edit{on(owner.Unknown)}, true},
		"it has no sandbox":               {[]edit{lacksSandbox}, false},
		"the same, says a silent kubelet": {[]edit{lacksSandbox, on(owner.Silent)}, true},
	} {
		s := newScene()
		for _, edit := range tt.edits {
			edit(s)
		}
		if got := s.counts(t); got != tt.want {
			t.Errorf("%s: it counts: %t", name, got)
		}
	}
}

func TestWhomAReportHoldsBack(t *testing.T) {
	defined := func(config string) func(*scene) { return func(s *scene) { s.config = config } }
	first := func(isWithoutPodNetwork bool, named string) func(*scene) {
		return func(s *scene) {
			inStatus(s)
			s.podNetwork, s.pod.FirstNetwork = AssumePodNetwork(isWithoutPodNetwork), multus.ParseNetworks(named, "shop")
		}
	}
	for name, tt := range map[string]struct {
		space                   string
		edit                    func(*scene)
		whileFree, whenRecorded bool
	}{
		"Allod's":                           {"", defined(configOf("allod", "")), true, true},
		"Allod's, in its space":             {"blue", defined(configOf("allod", "blue")), true, true},
		"an unreadable one":                 {"blue", defined(""), true, true},
		"one that Allod refuses":            {"blue", defined(configOf("allod", "no name")), true, true},
		"another plugin's":                  {"", defined(configOf("host-local", "")), true, false},
		"another space's":                   {"", defined(configOf("allod", "blue")), true, false},
		"another plugin's, beside a space":  {"blue", defined(configOf("host-local", "")), false, false},
		"another space's, beside a space":   {"blue", defined(configOf("allod", "red")), false, false},
		"Allod's pod network":               {"", first(false, ""), true, true},
		"the same, beside a space":          {"blue", first(false, ""), false, false},
		"another pod network":               {"", first(true, ""), true, false},
		"Allod's in place of a pod network": {"", first(true, "lan"), true, true},
	} {
		s := newScene()
		s.pool.Spec.AddressSpace = tt.space
		tt.edit(s)
		for hasRecord, want := range map[bool]bool{false: tt.whileFree, true: tt.whenRecorded} {
			if s.report.HasRecord = hasRecord; s.counts(t) != want {
				t.Errorf("%s, with a record %t: it counts: %t", name, hasRecord, !want)
			}
		}
	}
}

func TestNetworkIsReadAgainAfterAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene()
		networks := s.judge().Networks
		for i, step := range []struct {
			config string
			after  time.Duration
			want   bool
			reads  int
		}{
			{"", 0, true, 1},
			{"", 0, true, 1},
			{configOf("host-local", ""), configLasts, false, 2},
			{configOf("allod", ""), 0, false, 2},
			{configOf("allod", ""), configLasts, true, 3},
		} {
			s.config = step.config
			<-time.After(step.after)
			if got := networks.MayServe(t.Context(), "", s.pod.Networks); got != step.want || s.reads != step.reads {
				t.Errorf("step %d: got %t after %d reads", i, got, s.reads)
			}
		}
	})
}

func TestNodeIsReadOnceForAllItsReports(t *testing.T) {
	s := newScene()
	if got := s.judge().Select(t.Context(), []withheld.Report{reported, reported}); len(got) != 2 || s.reads != 3 {
		t.Errorf("got %v after %d reads, want two of the pod and one of the node", got, s.reads)
	}
}

// Thousands of pods of an isolated network must not cost the collector a call each. But after an edit of that network, a
// pod may have the same address from Allod.
func TestReportOnAnotherNetworkFollowsOnlyTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene()
		s.pool.Spec.AddressSpace = "blue"
		r := Reserver{Finder: clusterOf(&onePod{node: owner.Present}), Judge: s.judge(), Log: slog.New(slog.DiscardHandler)}
		for i, step := range []struct {
			ipam         string
			reads, lists int
		}{{"host-local", 2, 0}, {"host-local", 3, 0}, {"allod", 5, 1}} {
			s.config = configOf(step.ipam, "blue")
			err := r.Reserve(t.Context(), withheld.Findings{Space: "blue", Pools: []pool.Pool{s.pool}, Reports: []withheld.Report{reported}})
			stored, _ := r.Finder.Spaces.Open("blue").Reservations.List(t.Context(), datastore.Query{})
			if err != nil || len(stored) != step.lists || s.reads != step.reads {
				t.Errorf("step %d: the store has %v after %d reads: %v", i, stored, s.reads, err)
			}
			<-time.After(verdictLasts)
		}
	})
}

func TestReservationFollowsTheVerdicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, lookup := newScene(), &onePod{node: owner.Present, owner: owner.Present}
		s.pod.Networks = nil
		r := Reserver{Finder: clusterOf(lookup), Judge: s.judge(), Log: slog.New(slog.DiscardHandler)}
		found := withheld.Findings{Pools: []pool.Pool{s.pool}, Reports: []withheld.Report{reported}}
		for _, step := range []struct {
			name string
			do   func()
			want bool
		}{
			{"the network is not requested", func() {}, false},
			{"it has just been requested", func() { s.pod = newScene().pod }, false},
			{"the verdict has expired", func() { <-time.After(verdictLasts) }, true},
			{"the pod has no sandbox", func() { lookup.lacksSandbox = true }, false},
			{"its node is silent", func() { lookup.node = owner.Silent }, true},
			{"its node is out of service", func() { lookup.node = owner.OutOfService; <-time.After(verdictLasts) }, false},
			{"a device has the address", func() { found.Certain = []netip.Addr{reported.Addr} }, true},
		} {
			step.do()
			if err := r.Reserve(t.Context(), found); err != nil {
				t.Fatal(err)
			}
			stored, err := r.Finder.Spaces.Open("").Reservations.List(t.Context(), datastore.Query{})
			if got := len(stored) > 0 && withheld.IsListedIn(stored[0].Value, reported.Addr); err != nil || got != step.want {
				t.Errorf("%s: the store has %+v, %v", step.name, stored, err)
			}
			found.Reservations = nil
			for _, e := range stored {
				found.Reservations = append(found.Reservations, e.Value)
			}
		}
	})
}
