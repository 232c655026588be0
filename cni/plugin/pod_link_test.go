// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
)

// modelLink is a link on a LAN where other machines have the addresses taken. It notes what is done with it.
type modelLink struct {
	connectedErr, awaitErr error
	taken                  []netip.Addr
	emptyBridge            string
	did                    []string
}

func (l *modelLink) note(format string, args ...any) {
	l.did = append(l.did, fmt.Sprintf(format, args...))
}

func (l *modelLink) findOwners(addrs []netip.Addr) map[netip.Addr]probe.MAC {
	owners := map[netip.Addr]probe.MAC{}
	for _, addr := range addrs {
		if slices.Contains(l.taken, addr) {
			owners[addr] = probe.MAC{2, 0, 0, 0, 0, 7}
		}
	}
	return owners
}

func (l *modelLink) CheckConnected() error { return l.connectedErr }

func (l *modelLink) FindEmptyBridge() (string, error) { return l.emptyBridge, l.connectedErr }

func (l *modelLink) Await(_ context.Context, limit time.Duration) error {
	l.note("wait %v", limit)
	return errors.Join(l.connectedErr, l.awaitErr)
}

func (l *modelLink) Probe(_ context.Context, addrs []netip.Addr, haveMoved bool) (map[netip.Addr]probe.MAC, error) {
	l.note("probe %v, moved: %t", addrs, haveMoved)
	return l.findOwners(addrs), nil
}

func (l *modelLink) FindRouters(_ context.Context, gateways []netip.Addr, hidesMAC bool) (map[netip.Addr]probe.MAC, error) {
	l.note("find %v, hidden: %t", gateways, hidesMAC)
	return l.findOwners(gateways), nil
}

func (l *modelLink) Announce(addrs []netip.Addr) error {
	l.note("announce %v", addrs)
	return nil
}

func (l *modelLink) EnableIPv6Announcements() error {
	l.note("notify")
	return nil
}

func (l *modelLink) DisableDAD() error {
	l.note("no DAD")
	return nil
}

// parseNetwork returns a configuration with these further fields of the top level and of ipam.
func parseNetwork(t *testing.T, top, ipam string) Conf {
	t.Helper()
	c, err := parseConf(fmt.Appendf(nil, `{"name": "lan", %s, "ipam": {%s "type": "allod", "lockFile": %q}}`, top, ipam, t.TempDir()+"/lock"), strict)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAnnounce(t *testing.T) {
	v4, v6 := agentapi.Address{Addr: netip.MustParseAddr("10.0.0.5")}, agentapi.Address{Addr: netip.MustParseAddr("fd00::5")}
	ipv4, both := agentapi.AddReply{Addresses: []agentapi.Address{v4}}, agentapi.AddReply{Addresses: []agentapi.Address{v4, v6}}
	for name, tt := range map[string]struct {
		top   string
		reply agentapi.AddReply
		link  modelLink
		want  string
	}{
		"a bridge":             {top: `"type": "bridge"`, reply: both, want: "notify; wait 1.5s; announce [10.0.0.5 fd00::5]"},
		"with a gateway":       {top: `"type": "cnv-bridge", "isGateway": true`, reply: ipv4, want: "wait 1.5s; announce [10.0.0.5]"},
		"a blocked port":       {top: `"type": "bridge"`, reply: both, link: modelLink{awaitErr: errors.New("blocked")}, want: "notify; wait 1.5s"},
		"a migration's target": {top: `"type": "bridge"`, reply: agentapi.AddReply{Addresses: both.Addresses, AwaitsGuest: true}},
		"macvlan":              {top: `"type": "macvlan"`, reply: both},
		"ptp":                  {top: `"type": "ptp"`, reply: both},
	} {
		parseNetwork(t, tt.top, "").announce(t.Context(), "net1", &tt.link, tt.reply)
		if got := strings.Join(tt.link.did, "; "); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestCheckGatewaysAreFree(t *testing.T) {
	const bridge, askBoth = `"type": "bridge", "isGateway": true`, "wait 40s; find [10.0.0.1 fd00::1], hidden: false"
	gateways := addrs("10.0.0.1", "fd00::1")
	for name, tt := range map[string]struct {
		top                       string
		awaitsGuest               bool
		link                      modelLink
		onHostBefore, onHostAfter []netip.Addr
		want, wantErr             string
	}{
		"nobody answers":        {top: bridge, want: askBoth},
		"a router":              {top: bridge, link: modelLink{taken: gateways[:1]}, want: askBoth, wantErr: "gateway 10.0.0.1 "},
		"an IPv6 router":        {top: `"type": "bridge", "isDefaultGateway": true, "vlan": 7`, link: modelLink{taken: gateways[1:]}, want: askBoth, wantErr: "gateway fd00::1 "},
		"the node has both":     {top: bridge, link: modelLink{taken: gateways}, onHostBefore: gateways},
		"the node has one":      {top: bridge, onHostBefore: gateways[:1], want: "wait 40s; find [fd00::1], hidden: false"},
		"another ADD is faster": {top: bridge, link: modelLink{taken: gateways}, onHostAfter: gateways, want: askBoth},
		"a migration's target":  {top: bridge, awaitsGuest: true, want: "wait 40s; find [10.0.0.1 fd00::1], hidden: true"},
		"no link":               {top: bridge, link: modelLink{connectedErr: errors.New("absent")}, want: "wait 40s"},
		"a plain bridge":        {top: `"type": "bridge"`, link: modelLink{taken: gateways}},
		"ptp":                   {top: `"type": "ptp"`, link: modelLink{taken: gateways}},
	} {
		reply := agentapi.AddReply{AwaitsGuest: tt.awaitsGuest, Addresses: []agentapi.Address{{Gateway: gateways[0]}, {Gateway: gateways[0]}, {Gateway: gateways[1]}}}
		listHost := func() ([]netip.Addr, error) {
			if len(tt.link.did) == 0 {
				return tt.onHostBefore, nil
			}
			return tt.onHostAfter, nil
		}
		err := parseNetwork(t, tt.top, `"probe": false,`).checkGatewaysAreFree(t.Context(), "net1", &tt.link, reply, listHost)
		if got := strings.Join(tt.link.did, "; "); got != tt.want || (err != nil) != (tt.wantErr != "") || !strings.Contains(fmt.Sprint(err), tt.wantErr) {
			t.Errorf("%s: %q, %v; want %q, %q", name, got, err, tt.want, tt.wantErr)
		}
	}
}
