// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/selection"
	"github.com/allod/allod/internal/withheld"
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

// scene has what a Judge reads. At first the agent is Ready, and the pod asks for the network that it reports.
type scene struct {
	pool        pool.Pool
	loss        withheld.Loss
	report      withheld.Report
	pod         kube.PodState
	errOfPod    error
	isAgentDown bool
	labels      map[string]string
}

func newScene() *scene {
	return &scene{pool: lan(), report: reported, labels: map[string]string{"team": "a"}, pod: kube.PodState{
		Namespace: "shop", Name: "web", Meta: kube.Meta{Networks: selection.Parse("lan", "shop"), UID: "u1", Node: "node-a", Labels: map[string]string{"app": "web"}},
		Secondary: []kubefacts.ReportedAddress{{Addr: reported.Addr, Interface: "net1"}},
	}}
}

func (s *scene) judge() Judge {
	return Judge{
		Pools: []pool.Pool{s.pool}, Loss: s.loss,
		ReadPod:         func(context.Context, string, string) (kube.PodState, error) { return s.pod, s.errOfPod },
		IsAgentReady:    func(context.Context, string) (bool, error) { return !s.isAgentDown, nil },
		NamespaceLabels: func(context.Context, string) map[string]string { return s.labels },
	}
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
	}
}

// A true report must keep its address from other pods (INV-1), and a copied annotation must not block another team.
func TestWhichReportsCount(t *testing.T) {
	type edit = func(*scene)
	down := func(s *scene) { s.isAgentDown = true }
	hasOther := func(s *scene) { s.report.HasOtherAddress = true }
	unasked := func(s *scene) { s.pod.Networks = nil }
	after := func(loss withheld.Loss) edit { return func(s *scene) { s.loss = loss } }
	namespaces := func(selector string) edit { return func(s *scene) { s.pool.Spec.NamespaceSelector = selector } }
	pods := func(selector string) edit {
		return func(s *scene) {
			s.pool.Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.0/28"}, PodSelector: selector}}
		}
	}
	follows := func(addr string) edit {
		return func(s *scene) {
			s.pod.Secondary = slices.Insert(s.pod.Secondary, 0, kubefacts.ReportedAddress{Addr: netip.MustParseAddr(addr), Interface: "net1"})
		}
	}
	for name, tt := range map[string]struct {
		edits []edit
		want  bool
	}{
		"from another plugin":           {nil, true},
		"outside the pools":             {[]edit{func(s *scene) { s.report.Addr = netip.MustParseAddr("10.9.0.5") }, after(withheld.SeenLoss)}, false},
		"the interface has a record":    {[]edit{hasOther}, false},
		"the same, without an agent":    {[]edit{hasOther, down}, true},
		"the same, after a restart":     {[]edit{hasOther, after(withheld.SuspectedLoss)}, true},
		"the network is not requested":  {[]edit{unasked}, false},
		"unrequested, without an agent": {[]edit{unasked, down, namespaces("team=a")}, true},
		"on another interface":          {[]edit{func(s *scene) { s.pod.Secondary[0].Interface = "net2" }}, false},
		"it is in the status":           {[]edit{unasked, func(s *scene) { s.pod.IPs = []netip.Addr{reported.Addr} }}, true},
		"the pod cannot be read":        {[]edit{unasked, func(s *scene) { s.errOfPod = memstore.ErrUnreachable }}, true},
		"the pod was replaced":          {[]edit{func(s *scene) { s.pod.UID = "u2" }}, false},
		"the second of its family":      {[]edit{follows("10.0.0.4")}, false},
		"the first of its family":       {[]edit{follows("fd00::4")}, true},
		"its team's pool":               {[]edit{namespaces("team=a")}, true},
		"another team's pool":           {[]edit{namespaces("team=b"), down, after(withheld.SuspectedLoss)}, false},
		"the same, after a loss":        {[]edit{namespaces("team=b"), after(withheld.SeenLoss)}, true},
		"the same, with unknown labels": {[]edit{namespaces("team=b"), func(s *scene) { s.labels = nil }}, true},
		"the pool excludes its team":    {[]edit{namespaces("team!=a"), down}, false},
		"its range":                     {[]edit{pods("app=web")}, true},
		"another pod's range":           {[]edit{pods("app=db"), down}, false},
		"the range excludes it":         {[]edit{pods("app!=web"), down}, false},
	} {
		s := newScene()
		for _, edit := range tt.edits {
			edit(s)
		}
		if got := s.judge().Select(t.Context(), []withheld.Report{s.report}); (len(got) > 0) != tt.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestReservationFollowsTheVerdicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, facts := newScene(), &onePod{node: gc.Present, owner: gc.Present}
		s.pod.Networks = nil
		r := Reserver{Cluster: clusterOf(facts), Judge: s.judge(), Log: slog.New(slog.DiscardHandler)}
		found := withheld.Findings{Pools: []pool.Pool{s.pool}, Reports: []withheld.Report{reported}}
		for _, step := range []struct {
			name string
			do   func()
			want bool
		}{
			{"the agent is Ready", func() {}, false},
			{"the agent has just failed", func() { s.isAgentDown = true }, false},
			{"the verdict has expired", func() { <-time.After(verdictLasts) }, true},
			{"the agent is back", func() { s.isAgentDown = false; <-time.After(verdictLasts) }, false},
			{"records are lost", func() { found.Loss = withheld.SeenLoss }, true},
			{"the pod has no sandbox", func() { facts.lacksSandbox = true }, false},
			{"its node is silent", func() { facts.node = gc.Silent }, true},
			{"its node is out of service", func() { facts.node = gc.OutOfService }, false},
			{"its node is deleted", func() { facts.node = gc.Absent }, false},
			{"a device has the address", func() { found.Certain = []netip.Addr{reported.Addr} }, true},
		} {
			step.do()
			if err := r.Reserve(t.Context(), found); err != nil {
				t.Fatal(err)
			}
			stored, err := r.Cluster.Spaces.Open("").Reservations.List(t.Context(), datastore.Query{})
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
