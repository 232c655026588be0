// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

func TestRoutingReachesTheLibrary(t *testing.T) {
	for name, tt := range map[string]struct {
		sent agentapi.AddRequest
		want bool
	}{
		"ptp":                     {agentapi.AddRequest{MainPlugin: "ptp", NeedGateway: true}, true},
		"a bridge with a gateway": {agentapi.AddRequest{MainPlugin: "bridge", NeedGateway: true, Segment: true}, true},
		"ipvlan l3":               {agentapi.AddRequest{MainPlugin: "ipvlan"}, true},
		"ipvlan l2":               {agentapi.AddRequest{MainPlugin: "ipvlan", Segment: true}, false},
		"macvlan with mask host":  {agentapi.AddRequest{MainPlugin: "macvlan", HostMask: true}, false},
	} {
		tt.sent.Pools4, tt.sent.Pools6 = []string{"four"}, []string{"six"}
		a, err := new(Space).begin(t.Context(), NewAddInput(tt.sent))
		if got := a.toLibrary.Routing; err != nil || got.ByNode != tt.want || !slices.Equal(got.Named, []string{"four", "six"}) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestOnlyANamedInterfaceIsSecondary(t *testing.T) {
	for ifName, want := range map[string]bool{"": false, "eth0": false, "net1": true, "pod16477688c0e": true} {
		if got := RoutingOf(agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: ifName}}).IsSecondary; got != want {
			t.Errorf("%q: %t", ifName, got)
		}
	}
}
