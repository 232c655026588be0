// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

func TestMainPluginImpliesTheProbe(t *testing.T) {
	for top, want := range map[string]bool{
		`"type": "macvlan"`:                          true,
		`"type": "bridge"`:                           true,
		`"type": "cnv-bridge"`:                       true,
		`"type": "ipvlan"`:                           true,
		`"type": "ipvlan", "mode": "l2"`:             true,
		`"type": "vlan"`:                             true,
		`"type": "host-device"`:                      true,
		`"type": "bridge", "isGateway": true`:        false,
		`"type": "bridge", "isDefaultGateway": true`: false,
		`"type": "ipvlan", "mode": "l3s"`:            false,
		`"type": "ptp"`:                              false,
		`"type": "sriov"`:                            false,
	} {
		for _, ipam := range []string{"", `"probe": null,`} {
			if got := parseNetwork(t, top, ipam).Probe; got != want {
				t.Errorf("%s, %s: %t, want %t", top, ipam, got, want)
			}
		}
		if c := parseNetwork(t, top, `"probe": false,`); c.Probe || (c.Segment && !parseNetwork(t, top, `"probe": true,`).Probe) {
			t.Errorf("%s: the typed field does not win", top)
		}
	}
}

// probeAgent orders a probe of 10.0.0.5 if the request offers one, and refuses to replace that address.
type probeAgent struct {
	agentapi.Backend
	isKept bool
	link   *modelLink
}

func (a probeAgent) Add(_ context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	a.link.note("add, with probe: %t", r.Probe != nil)
	switch {
	case r.Probe == nil:
		return agentapi.AddReply{}, nil
	case len(r.Probe.Found) > 0:
		return agentapi.AddReply{}, errors.New(r.Probe.Found[0].String())
	case a.isKept:
		return agentapi.AddReply{Probe: &agentapi.ProbeOrder{Kept: addrs("10.0.0.5")}}, nil
	}
	return agentapi.AddReply{Probe: &agentapi.ProbeOrder{New: addrs("10.0.0.5")}}, nil
}

func (a probeAgent) Del(_ context.Context, r agentapi.DelRequest) error {
	a.link.note("%s", strings.TrimSpace("del "+r.AnsweredBy))
	return nil
}

func TestOnlyATypedProbeFailsIfItCannotRun(t *testing.T) {
	const typed, add, probed = `"probe": true,`, "add, with probe: true; ", "add, with probe: true; wait 1.5s; probe [10.0.0.5], moved: false"
	noCarrier, blocked := modelLink{connectedErr: errors.New("no carrier")}, modelLink{awaitErr: errors.New("blocked")}
	inUse := modelLink{taken: addrs("10.0.0.5")}
	for name, tt := range map[string]struct {
		ipam                             string
		link                             modelLink
		isKept, isAbandoned, lacksMarker bool
		want                             string
		fails                            bool
	}{
		"implied":                    {want: probed},
		"implied, without a carrier": {link: noCarrier, want: "add, with probe: false"},
		"implied, on a blocked port": {link: blocked, want: add + "wait 1.5s"},
		"implied, without a marker":  {lacksMarker: true, want: probed},
		"implied, and abandoned":     {link: blocked, isAbandoned: true, want: add + "wait 1.5s; del", fails: true},
		"typed, without a carrier":   {ipam: typed, link: noCarrier, want: add + "wait 40s; del", fails: true},
		"a static IP is in use":      {link: inUse, want: probed + "; " + add + "del", fails: true},
		"a sticky IP is in use":      {link: inUse, isKept: true, want: probed + "; del 02:00:00:00:00:07", fails: true},
	} {
		c := parseNetwork(t, `"type": "macvlan"`, tt.ipam)
		if tt.lacksMarker {
			c.LockFile = os.DevNull + "/lock"
		}
		ctx, abandon := context.WithCancel(t.Context())
		if tt.isAbandoned {
			abandon()
		}
		_, err := c.allocate(ctx, probeAgent{isKept: tt.isKept, link: &tt.link}, agentapi.AddRequest{}, &tt.link)
		abandon()
		if got := strings.Join(tt.link.did, "; "); got != tt.want || (err != nil) != tt.fails {
			t.Errorf("%s: %q, %v; want %q", name, got, err, tt.want)
		}
		if tt.fails && !strings.Contains(fmt.Sprint(err), `"probe": false`) {
			t.Errorf("%s: the error does not name the way out: %v", name, err)
		}
	}
}

// orderingAgent answers each ADD with one order.
type orderingAgent struct {
	probeAgent
	order agentapi.ProbeOrder
}

func (a orderingAgent) Add(context.Context, agentapi.AddRequest) (agentapi.AddReply, error) {
	return agentapi.AddReply{Probe: &a.order}, nil
}

func TestBriefProbe(t *testing.T) {
	v4, v6 := addrs("10.0.0.5"), addrs("fd00::5")
	for name, tt := range map[string]struct {
		order agentapi.ProbeOrder
		link  modelLink
		want  string
	}{
		"IPv4":         {order: agentapi.ProbeOrder{Kept: v4, IsBrief: true}, want: "probe [10.0.0.5], moved: true"},
		"IPv6":         {order: agentapi.ProbeOrder{Kept: v6, IsBrief: true}, want: "probe [fd00::5], moved: true; no DAD"},
		"an answer":    {order: agentapi.ProbeOrder{Kept: v6, IsBrief: true}, link: modelLink{taken: v6}, want: "probe [fd00::5], moved: true; del 02:00:00:00:00:07"},
		"a full probe": {order: agentapi.ProbeOrder{Kept: v6}, want: "probe [fd00::5], moved: false"},
	} {
		agent := orderingAgent{probeAgent{link: &tt.link}, tt.order}
		_, err := parseNetwork(t, `"type": "macvlan"`, "").allocate(t.Context(), agent, agentapi.AddRequest{}, &tt.link)
		if got := strings.Join(tt.link.did[1:], "; "); got != tt.want || (err != nil) != (tt.link.taken != nil) {
			t.Errorf("%s: %q, %v; want %q", name, got, err, tt.want)
		}
	}
}
