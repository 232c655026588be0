// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

// Any other pod would lose its network. The namespace does not exist, so each attempt ends in a warning.
func TestOnlyATargetOnASegmentIsSilenced(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	for _, tc := range []struct{ awaitsGuest, segment, silenced bool }{
		{awaitsGuest: true, segment: true, silenced: true}, {awaitsGuest: true}, {segment: true},
	} {
		var log strings.Builder
		slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
		var c Conf
		c.Netns, c.Segment = filepath.Join(t.TempDir(), "absent"), tc.segment
		c.silenceTarget("net1", agentapi.AddReply{AwaitsGuest: tc.awaitsGuest})
		if strings.Contains(log.String(), "interface=net1") != tc.silenced {
			t.Errorf("%+v: the log has %q", tc, log.String())
		}
	}
}

func TestTargetNeedsAnUplink(t *testing.T) {
	const bridge, route = `"type": "bridge"`, `"routes": [{"dst": "10.9.0.0/16", "gw": "10.0.0.254"}],`
	empty := modelLink{emptyBridge: "br0"}
	withGateway := agentapi.AddReply{AwaitsGuest: true, Addresses: []agentapi.Address{{}, {Gateway: addrs("10.0.0.1")[0]}}}
	withoutGateway := agentapi.AddReply{AwaitsGuest: true, Addresses: []agentapi.Address{{}}}
	for name, tt := range map[string]struct {
		top, ipam string
		link      modelLink
		reply     agentapi.AddReply
		isRefused bool
	}{
		"the pool has a router":       {top: bridge, link: empty, reply: withGateway, isRefused: true},
		"a route has a router":        {top: bridge, ipam: route, link: empty, reply: withoutGateway, isRefused: true},
		"the plugin has another name": {top: `"type": "my-bridge"`, link: empty, reply: withGateway, isRefused: true},
		"no router":                   {top: bridge, link: empty, reply: withoutGateway},
		"an uplink":                   {top: bridge, reply: withGateway},
		"an unreadable link":          {top: bridge, link: modelLink{connectedErr: errors.New("no Ethernet")}, reply: withGateway},
		"no migration":                {top: bridge, link: empty, reply: agentapi.AddReply{Addresses: withGateway.Addresses}},
		"isGateway":                   {top: bridge + `, "isGateway": true`, link: empty, reply: withGateway},
		"isDefaultGateway":            {top: `"type": "my-bridge", "isDefaultGateway": true`, link: empty, reply: withGateway},
	} {
		err := parseNetwork(t, tt.top, tt.ipam).checkTargetHasUplink("net1", &tt.link, tt.reply)
		if (err != nil) != tt.isRefused || (err != nil && agentapi.AsError(err).Code != agentapi.CodeTryAgain) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
