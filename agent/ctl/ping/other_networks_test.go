// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"context"
	"encoding/json"
	"net/netip"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/internal/catalog"
	"github.com/allod/allod/agent/internal/nodecheck"
	"github.com/allod/allod/agent/internal/probe"
	"github.com/allod/allod/internal/podstatus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestNetworksThatAllodDoesNotCarry(t *testing.T) {
	ip := netip.MustParseAddr
	for _, tt := range []struct {
		network, link string
		answer        probe.Answer
		want          v1alpha1.PathResult
	}{
		{"", nodecheck.LinkUp, probe.Echoed, v1alpha1.PathOK},
		{"", nodecheck.LinkUp, probe.Silent, v1alpha1.PathUnknown},
		{"", catalog.LinkDown, probe.Echoed, catalog.LinkDown},
		{"lan", nodecheck.LinkUp, probe.Echoed, v1alpha1.PathUnknown},
		{"lan", catalog.LinkDown, probe.Echoed, catalog.LinkDown},
	} {
		report := &v1alpha1.NodeReport{Status: v1alpha1.NodeReportStatus{
			PodUID: "agent", Conditions: []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Reason: nodecheck.OtherPodNetwork}},
			Networks: []v1alpha1.NetworkReport{{LinkState: tt.link, Pools: []string{"lan"}}},
		}}
		if tt.link != nodecheck.LinkUp {
			report.Status.Networks[0].CutOff = []string{"shop/db"}
		}
		f := facts{
			from:   End{Node: "a", Pod: "shop/web", IPs: []netip.Addr{ip("10.0.0.1")}},
			to:     End{Node: "a", Pod: "shop/db", IPs: []netip.Addr{ip("10.0.0.2")}, Network: tt.network, second: []podstatus.Address{{Addr: ip("192.168.10.5")}}},
			agents: map[string]agents.Agent{"a": {UID: "agent", Running: true, Ready: true}}, reports: map[string]*v1alpha1.NodeReport{"a": report},
			cidrOfPool: map[string]netip.Prefix{"lan": netip.MustParsePrefix("192.168.10.0/24")},
		}
		var reply probe.Reply // with no route to a pod
		reply.LocalPod.Answer = tt.answer
		got, err := f.ping(t.Context(), func(context.Context, agents.Agent, ...string) ([]byte, error) { return json.Marshal(reply) })
		if err != nil || got.Paths[0].Result != tt.want {
			t.Errorf("%+v: got %+v, %v", tt, got.Paths, err)
		}
	}
}
