// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// inMode returns node 0 of an IPv4 cluster whose nodes have published a mode and shaken hands.
func inMode(m mode) *input {
	in := &input{tunneltest.Cluster(0), tunneltest.Node(0)}
	in.Pools, in.Host.WireGuard.Handshaken = in.Pools[:1], map[tunnel.PublicKey]bool{}
	m.ApplyTo(&in.ClusterFacts)
	for i := range 3 {
		tunneltest.Join(&in.ClusterFacts, tunneltest.Node(i))
		in.Host.WireGuard.Handshaken[in.Endpoints[i].PublicKey] = true
	}
	return in
}

func TestWays(t *testing.T) {
	const vxlan, ipip, wireGuard, direct, dropped = tunnel.VXLANLink, tunnel.IPIPLink, tunnel.WireGuardLink, "eth0", ""
	cross := mode{IPIP: true, Tunnel: pool.CrossSubnet}
	preferred, required := tunneltest.Preferred, mode{Tunnel: pool.CrossSubnet, WireGuard: datastore.WireGuardRequired}
	noHandshake := func(in *input) { delete(in.Host.WireGuard.Handshaken, in.Endpoints[2].PublicKey) }
	for name, tt := range map[string]struct {
		mode    mode
		change  func(*input)
		link    string // of the route to node 2
		problem tunnel.Reason
	}{
		"one subnet":                                {cross, func(*input) {}, direct, ""},
		"the peer's network lacks this node":        {cross, func(in *input) { in.Endpoints[2].Networks[0] = prefix("192.0.2.12/30") }, ipip, ""},
		"the own network lacks the peer (case T16)": {cross, func(in *input) { in.Host.Segments[0].Network = prefix("192.0.2.8/30") }, ipip, ""},
		"a peer that publishes no network":          {cross, func(in *input) { in.Endpoints[2].Networks = nil }, ipip, ""},
		"a neighbour needs no module":               {cross, func(in *input) { in.Endpoints[2].Active = 0 }, direct, ""},
		"preferred":                                 {preferred, func(*input) {}, wireGuard, ""},
		"preferred, and the port is closed":         {preferred, noHandshake, vxlan, tunnel.NotEncrypted},
		"preferred, and a clone of another node":    {preferred, func(in *input) { in.Endpoints[2].PublicKey = in.Endpoints[1].PublicKey }, vxlan, tunnel.NotEncrypted},
		"preferred, and this node is a clone":       {preferred, func(in *input) { in.Key = tunneltest.Key("node-1") }, vxlan, tunnel.KeyShared},
		"required":                                  {required, func(*input) {}, wireGuard, ""},
		"required, and the port is closed":          {required, noHandshake, wireGuard, tunnel.PeerCutOff},
		"required, and the peer offers VXLAN":       {required, func(in *input) { in.Endpoints[2] = tunneltest.Cluster(3).Endpoints[2] }, dropped, tunnel.PeerCutOff},
		"required, and the link is broken":          {required, func(in *input) { in.Broken = tunnel.WireGuard.Types() }, dropped, ""},
		"required, and the block is not known":      {required, func(in *input) { in.Affinities = in.Affinities[:4] }, dropped, ""},
		"required, without an InternalIP":           {required, func(in *input) { in.Host.Underlay = tunnel.Underlay{} }, dropped, tunnel.NoUnderlay},
		"required, and the setting is lost":         {required, func(in *input) { in.Config.WireGuard = "" }, wireGuard, tunnel.NotEnabled},
		"a new node after the setting is lost":      {required, func(in *input) { in.Config.WireGuard, in.Endpoints = "", in.Endpoints[1:] }, wireGuard, tunnel.NotEnabled},
		"required, and a node is in the block":      {required, func(in *input) { in.Endpoints[1].Underlay.V4 = addr("10.64.2.20") }, wireGuard, ""},
		"required, and a node is in the pool":       {required, func(in *input) { in.Endpoints[1].Underlay.V4 = addr("10.70.0.1") }, wireGuard, ""},
	} {
		t.Run(name, func(t *testing.T) {
			in := inMode(tt.mode)
			tt.change(in)
			var h tunnel.History
			h.Record(in.plan(), nil, time.Unix(0, 0))
			d := in.plan()
			wantSame(t, "unsettled after a minute", h.Record(d, nil, time.Unix(60, 0)), false)
			r := bestRoute(d.State, addr("10.64.2.9"))
			wantSame(t, "route and link", []any{r.Dst.IsValid(), r.Link}, []any{true, tt.link})
			wantSame(t, "problems", fmt.Sprint(reasons(d.Endpoint.Problems)), fmt.Sprint([]tunnel.Reason{tt.problem}))
			wantSame(t, "a route catches the address of a node", bestRoute(d.State, in.Endpoints[1].Underlay.V4).Dst.IsValid(), false)
		})
	}
}

func TestAllowedPrefixes(t *testing.T) {
	in := inMode(tunneltest.Required)
	in.Pools = append(in.Pools, tunneltest.Pool("plain", "172.16.0.0/24"))
	in.Pools[1].Spec.VXLANMode = pool.Never
	in.Affinities = append(in.Affinities, tunneltest.Affinity("node-2", "172.16.0.0/26", 1))
	in.hostRoute(2, "10.64.1.9", 1)
	in.hostRoute(2, "192.0.2.1", 1)
	d := in.plan()
	wantSame(t, "of node 2", texts(d.Peers[0].Allowed), []string{"10.64.1.9/32", "10.64.2.0/26", "172.16.0.0/26", "192.0.2.13/32", "2001:db8:1::13/128"})
	wantSame(t, "problems", reasons(d.Endpoint.Problems), []tunnel.Reason{tunnel.PoolNotEncrypted})
}

// Case T69.
func TestPrefixesAreWrittenAsDifferences(t *testing.T) {
	a, b, c := prefix("10.64.1.0/26"), prefix("10.64.2.0/26"), prefix("10.64.3.0/26")
	peer := func(key byte, allowed ...netip.Prefix) tunnel.Peer {
		return tunnel.Peer{Key: tunnel.PublicKey{key}, Allowed: allowed}
	}
	have, want := tunnel.State{Peers: []tunnel.Peer{peer(1, a, b, c), peer(2)}}, tunnel.State{Peers: []tunnel.Peer{peer(1, a), peer(2, b)}}
	wantSame(t, "changes", texts(tunnel.Diff(have, want)), []string{"change " + peer(2).String(), "remove WireGuard prefix 10.64.3.0/26"})
}

// The key pair is that of RFC 7748, section 6.1.
func TestKeyPair(t *testing.T) {
	secret, _ := hex.DecodeString("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a")
	public := tunnel.PrivateKeyOf([tunnel.KeySize]byte(secret)).Public()
	wantSame(t, "public key", hex.EncodeToString(public[:]), "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a")
}

func TestPrivateKeyIsNeverPrinted(t *testing.T) {
	key := tunnel.PrivateKeyOf([tunnel.KeySize]byte(bytes.Repeat([]byte("X"), tunnel.KeySize)))
	var out strings.Builder
	for _, v := range []any{key, tunnel.NodeFacts{Key: key}, tunnel.Change{New: tunnel.Link{Key: key}}} {
		fmt.Fprintf(&out, "%v %+[1]v %#[1]v %[1]s %[1]x\n", v)
		slog.New(slog.NewJSONHandler(&out, nil)).Info("", "value", v)
	}
	for _, form := range []string{"XXXX", "5858585858585858", "88 88", "88,88", "0x58, 0x58", "WFhY"} {
		if strings.Contains(out.String(), form) {
			t.Errorf("%s is in\n%s", form, &out)
		}
	}
}

func FuzzPrivateKey(f *testing.F) {
	for _, text := range []string{"", strings.Repeat("B", 42) + "A=\r\n", strings.Repeat("A", 43) + "=", "QUJD"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		key, err := tunnel.ParsePrivateKey(text)
		secret := key.Secret()
		if again, _ := tunnel.ParsePrivateKey(base64.StdEncoding.EncodeToString(secret[:])); again != key || (err != nil) != (key.Public() == tunnel.PublicKey{}) {
			t.Errorf("public key %q, read again %q, error %v", key.Public(), again.Public(), err)
		}
	})
}
