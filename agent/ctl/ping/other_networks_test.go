// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"context"
	"encoding/json"
	"net/netip"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestNetworksThatAllodDoesNotCarry(t *testing.T) {
	ip := netip.MustParseAddr
	answer := func(a probe.Answer) func(*pathFacts, *probe.PodObservation) {
		return func(_ *pathFacts, seen *probe.PodObservation) { *seen = probe.PodObservation{Answer: a} }
	}
	cutOff := func(f *pathFacts, _ *probe.PodObservation) {
		link := &f.reports["b"].Status.Networks[0]
		link.LinkState, link.CutOff = catalog.LinkDown, []string{"shop/db"}
	}
	leaveOut := func(f *pathFacts, _ *probe.PodObservation) {
		delete(f.agents, "a")
		delete(f.reports, "a")
	}
	stopAgent := func(f *pathFacts, _ *probe.PodObservation) { f.agents["b"] = agents.Agent{Pod: "agent"} }
	for name, tt := range map[string]struct {
		network   string // by whose IP the pod db is named
		change    func(*pathFacts, *probe.PodObservation)
		want      v1alpha1.PathResult
		isProblem bool
	}{
		"the agents may send no ping": {"", nil, v1alpha1.PathUnknown, false},
		"the pods answer":             {"", answer(probe.Echoed), v1alpha1.PathOK, false},
		"the pods refuse pings":       {"", answer(probe.Filtered), v1alpha1.PathUnknown, false},
		"the pods are silent":         {"", answer(probe.Silent), v1alpha1.PathUnknown, true},
		"a link is down":              {"", cutOff, catalog.LinkDown, true},
		"an agent is stopped":         {"", stopAgent, v1alpha1.PathUnknown, true},
		"a node is left out":          {"", leaveOut, v1alpha1.PathUnknown, false},
		"its pod has an IP of Allod": {"", func(f *pathFacts, _ *probe.PodObservation) {
			leaveOut(f, nil)
			f.from.IPs = []netip.Addr{ip("192.168.10.6")}
		}, AgentDown, true},
		"a healthy LAN":                    {"lan", nil, v1alpha1.PathUnknown, false},
		"the LAN's link is down":           {"lan", cutOff, catalog.LinkDown, true},
		"the LAN's agent is stopped":       {"lan", stopAgent, v1alpha1.PathUnknown, true},
		"a node pings its own macvlan pod": {"lan", func(f *pathFacts, _ *probe.PodObservation) { f.from = End{Node: "b"} }, v1alpha1.PathUnknown, true},
	} {
		f := pathFacts{
			from:   End{Node: "a", Pod: "shop/web", IPs: []netip.Addr{ip("10.0.0.1")}},
			to:     End{Node: "b", Pod: "shop/db", IPs: []netip.Addr{ip("10.0.0.2")}, Network: tt.network, second: []kubeobjects.AnnotatedAddress{{Addr: ip("192.168.10.5")}}},
			agents: map[string]agents.Agent{}, reports: map[string]*v1alpha1.NodeReport{},
			cidrOfPool: map[string]netip.Prefix{"lan": netip.MustParsePrefix("192.168.10.0/24")},
		}
		for _, node := range []string{"a", "b"} {
			f.agents[node] = agents.Agent{Pod: "agent", UID: "agent", Running: true, Ready: true}
			f.reports[node] = &v1alpha1.NodeReport{Status: v1alpha1.NodeReportStatus{
				PodUID: "agent", Conditions: []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Reason: nodecheck.OtherPodNetwork}},
				Networks: []v1alpha1.NetworkReport{{Plugin: "macvlan", LinkState: nodecheck.LinkUp, Pools: []string{"lan"}}},
			}}
		}
		seen := probe.PodObservation{Failure: "operation not permitted"} // with no route to a pod
		if tt.change != nil {
			tt.change(&f, &seen)
		}
		got, err := f.ping(t.Context(), func(context.Context, agents.Agent, ...string) ([]byte, error) {
			return json.Marshal(probe.Reply{LocalPod: seen, RemotePod: seen})
		})
		if err != nil || got.Paths[0].Result != tt.want || got.Paths[0].isProblem() != tt.isProblem {
			t.Errorf("%s: got %+v, %v", name, got.Paths, err)
		}
	}
}
