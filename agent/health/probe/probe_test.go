// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

var podRange = netip.MustParsePrefix("10.64.0.0/16")

// clusterOf returns a cluster in which each node has one block, as the first node sees it.
func clusterOf(names ...string) Topology {
	t := Topology{
		Version: Version{Changes: uint64(len(names))},
		Pools:   tunnel.Pools{{Name: "pods", Spec: pool.Spec{CIDR: podRange, BlockSize: 24, VXLANMode: pool.Always}}},
	}
	for i, name := range names {
		address := netip.AddrFrom4([4]byte{10, 64, byte(i), 0})
		e := tunnel.Endpoint{
			Node: name, Underlay: tunnel.Pair{V4: netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})}, MTU: 1450,
			Active: tunnel.SetOf(tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4}), MAC: tunnel.MAC{2, 0, 0, 0, 0, byte(i)},
		}
		e.Addresses[tunnel.VXLAN].V4 = address
		t.Endpoints = append(t.Endpoints, e)
		t.Affinities = append(t.Affinities, tunnel.Affinity{
			Key:   datastore.AffinityKey{Owner: block.Host(name), CIDR: netip.PrefixFrom(address, 24)},
			Value: datastore.Affinity{State: datastore.Confirmed},
		})
	}
	t.Self = t.Endpoints[0]
	return t
}

func TestEveryNodeIsProbedEquallyOften(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z]{1,3}`), 1, 30, rapid.ID).Draw(t, "names")
		cluster, probedBy := clusterOf(names...), map[string]int{}
		want := min(len(names)-1, MaxPeers)
		for _, cluster.Self = range cluster.Endpoints {
			peers := map[string]bool{}
			for _, target := range ChooseTargets(cluster) {
				peers[target.Peer] = true
				probedBy[target.Peer]++
			}
			if len(peers) != want || peers[cluster.Self.Node] {
				t.Fatalf("%s probes %v, want %d other nodes", cluster.Self.Node, peers, want)
			}
		}
		for _, name := range names {
			if probedBy[name] != want {
				t.Fatalf("%s is probed by %d nodes, want %d", name, probedBy[name], want)
			}
		}
	})
}

func TestNodeWithoutBlocksIsNotProbed(t *testing.T) {
	cluster := clusterOf("a", "leaving")
	cluster.Affinities = cluster.Affinities[:1]
	if targets := ChooseTargets(cluster); targets != nil {
		t.Errorf("got %v", targets)
	}
}

// network is a Wire to one peer. Its zero value works.
type network struct {
	link                         string // of Allod's routes; default: VXLAN
	foreignRoute                 *Route
	isDown, isBlocked, lacksCaps bool
	isARPSilent                  bool
	largest                      int // inside the tunnel; 0: no limit
	routerComplains              bool
	remembersMTU                 bool
	dropsICMP, dropsTCP          place
}

// place says where a firewall drops a protocol.
type place struct{ inside, outside bool }

func (p place) drops(to netip.Addr) bool {
	if podRange.Contains(to) {
		return p.inside
	}
	return p.outside
}

func (n *network) carries(to netip.Addr) bool {
	return !n.isDown && !place{inside: n.isBlocked}.drops(to)
}

func (n *network) LookUpRoute(_, _ netip.Addr) (Route, error) {
	if n.foreignRoute != nil {
		return *n.foreignRoute, nil
	}
	if n.link == "" {
		return Route{Link: tunnel.VXLANLink, IsAllods: true}, nil
	}
	return Route{Link: n.link, IsAllods: true}, nil
}

func (n *network) LookUpPathMTU(_, _ netip.Addr) int {
	if n.remembersMTU {
		return n.largest
	}
	return 1450
}

func (n *network) Echo(_ context.Context, _, to netip.Addr, size int, patience time.Duration) (Answer, error) {
	isTooLarge := n.largest != 0 && podRange.Contains(to) && size > n.largest
	switch {
	case n.lacksCaps:
		return "", errors.New("no NET_RAW")
	case n.isDown && n.isARPSilent && patience > 3*time.Second:
		return Unreachable, nil
	case n.routerComplains && !podRange.Contains(to) && size > SmallSize:
		return TooBig, nil
	case !n.carries(to) || n.dropsICMP.drops(to) || isTooLarge:
		return Silent, nil
	}
	return Echoed, nil
}

func (n *network) AnswersTCP(_ context.Context, _, to netip.Addr, _ time.Duration) bool {
	return n.carries(to) && !n.dropsTCP.drops(to)
}

func (n *network) AnswersARP(_ context.Context, _ string, _ tunnel.MAC, ip netip.Addr, _ time.Duration) bool {
	return n.carries(ip)
}

func (*network) Connect(context.Context, netip.AddrPort, time.Duration) Answer { return Silent }

func classifyOn(ctx context.Context, n network) v1alpha1.PathProbe {
	return Classify(Measure(ctx, &n, ChooseTargets(clusterOf("a", "b"))[0], 0, DefaultPatience), problem.Agent)
}

func TestClassify(t *testing.T) {
	everywhere := place{true, true}
	for name, tt := range map[string]struct {
		network network
		result  v1alpha1.PathResult
		text    string
	}{
		"healthy":              {network{}, v1alpha1.PathOK, ""},
		"no ICMP outside":      {network{dropsICMP: place{outside: true}}, v1alpha1.PathOK, ""},
		"no ICMP inside IPIP":  {network{link: tunnel.IPIPLink, dropsICMP: place{inside: true}}, v1alpha1.PathUnknown, "ICMP"},
		"no ICMP at all":       {network{dropsICMP: everywhere}, v1alpha1.PathUnknown, "ICMP"},
		"only tiny ICMP":       {network{largest: 200}, v1alpha1.PathUnknown, "ICMP"},
		"no capability":        {network{lacksCaps: true}, v1alpha1.PathUnknown, "NET_RAW"},
		"silence":              {network{isDown: true}, v1alpha1.PathUnknown, "192.0.2.2"},
		"failed ARP":           {network{isDown: true, isARPSilent: true}, v1alpha1.PathUnreachable, "192.0.2.2"},
		"VXLAN blocked":        {network{isBlocked: true}, v1alpha1.PathTunnelBlocked, "UDP port 4789"},
		"blocked without ICMP": {network{isBlocked: true, dropsICMP: everywhere}, v1alpha1.PathTunnelBlocked, "UDP port 4789"},
		"IPIP blocked":         {network{isBlocked: true, link: tunnel.IPIPLink}, v1alpha1.PathTunnelBlocked, "protocol 4"},
		"WireGuard blocked":    {network{isBlocked: true, link: tunnel.WireGuardLink}, v1alpha1.PathTunnelBlocked, "UDP port 51820"},
		"direct blocked":       {network{isBlocked: true, link: "eth0"}, v1alpha1.PathTunnelBlocked, "CrossSubnet"},
		"narrow VXLAN":         {network{largest: 1350}, v1alpha1.PathMTUTooSmall, "to 1500. If you cannot, set ALLOD_MTU=1340"},
		"narrow direct":        {network{largest: 1400, link: "eth0"}, v1alpha1.PathMTUTooSmall, "ALLOD_MTU=1340"},
		"narrow router":        {network{largest: 1350, remembersMTU: true, routerComplains: true}, v1alpha1.PathMTUTooSmall, "ALLOD_MTU=1340"},
		"remembered MTU":       {network{largest: 1350, remembersMTU: true}, v1alpha1.PathOK, ""},
		"no route":             {network{foreignRoute: &Route{}}, v1alpha1.PathNoRoute, "10.64.1.0/24"},
		"default route":        {network{foreignRoute: &Route{Link: "eth0"}}, v1alpha1.PathNoRoute, "default dev eth0"},
	} {
		t.Run(name, func(t *testing.T) {
			got := classifyOn(t.Context(), tt.network)
			if got.Result != tt.result || !strings.Contains(got.Cause+got.Remedy, tt.text) || max(len(got.Cause), len(got.Remedy)) > 512 {
				t.Errorf("got %+v, want %s with %q", got, tt.result, tt.text)
			}
		})
	}
}

func TestFirewallAloneIsNeverBlamedOnVXLAN(t *testing.T) {
	for bits := range 16 {
		n := network{dropsICMP: place{bits&1 != 0, bits&2 != 0}, dropsTCP: place{bits&4 != 0, bits&8 != 0}}
		if got := classifyOn(t.Context(), n); IsFault(got.Result) {
			t.Errorf("%+v: %+v", n, got)
		}
	}
}

func TestNoAdviceGoesBelowTheMTUOfIPv6(t *testing.T) {
	target := ChooseTargets(clusterOf("a", "b"))[0]
	target.MinMTU = tunnel.MinMTU6
	for largest, want := range map[int]string{1285: "ALLOD_MTU=1280", 1200: "cannot help"} {
		if got := Classify(Measure(t.Context(), &network{largest: largest}, target, 0, DefaultPatience), problem.Agent); !strings.Contains(got.Remedy, want) {
			t.Errorf("%d bytes pass: got %q, want %q", largest, got.Remedy, want)
		}
	}
}

func TestFindLargestSize(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		full := rapid.IntRange(tunnel.MinMTU, tunnel.MaxMTU).Draw(t, "full")
		limit := rapid.IntRange(SmallSize, full-1).Draw(t, "limit")
		guess := rapid.OneOf(rapid.Just(limit), rapid.IntRange(0, tunnel.MaxMTU)).Draw(t, "guess")
		probes := 0
		got := findLargestSize(func(size int) bool { probes++; return size <= limit }, full, guess)
		if got != limit || probes > 18 || (guess == limit && probes > 2) {
			t.Fatalf("found %d with %d probes", got, probes)
		}
	})
}

func TestHysteresis(t *testing.T) {
	results := map[rune]v1alpha1.PathResult{'.': v1alpha1.PathOK, '?': v1alpha1.PathUnknown, 'B': v1alpha1.PathTunnelBlocked, 'R': v1alpha1.PathNoRoute}
	for _, tt := range []struct{ name, observed, published string }{
		{"losses", ".B.BB.BBB.", ".........."},
		{"a break and its repair", ".BBBBB.B....", "....BBBBBBB."},
		{"a new peer", "RRB..", "???.."},
		{"broken from the start", "BBBB", "???B"},
		{"changing faults", ".BRBR", "....R"},
		{"one fault among unknowns", ".???B?", ".....?"},
	} {
		var p path
		for i, observed := range tt.observed {
			p.record(v1alpha1.PathProbe{Result: results[observed]})
			isNew := strings.Trim(tt.published[:i+1], "?") == ""
			if want := results[rune(tt.published[i])]; p.result.Result != want || p.result.Pending != isNew {
				t.Errorf("%s, round %d: got %+v, want %s", tt.name, i, p.result, want)
			}
		}
	}
}

// slowWire lets each lost probe take its full time, on a network that can be replaced.
type slowWire struct{ atomic.Pointer[network] }

func (w *slowWire) LookUpRoute(from, to netip.Addr) (Route, error) {
	return w.Load().LookUpRoute(from, to)
}

func (*slowWire) Connect(context.Context, netip.AddrPort, time.Duration) Answer { return Silent }

func (*slowWire) LookUpPathMTU(_, _ netip.Addr) int { return 0 }

func (w *slowWire) Echo(ctx context.Context, from, to netip.Addr, size int, patience time.Duration) (Answer, error) {
	answer, err := w.Load().Echo(ctx, from, to, size, patience)
	if answer != Echoed {
		<-time.After(patience)
	}
	return answer, err
}

func (w *slowWire) AnswersTCP(_ context.Context, _, _ netip.Addr, patience time.Duration) bool {
	<-time.After(patience)
	return false
}

func (w *slowWire) AnswersARP(ctx context.Context, _ string, _ tunnel.MAC, ip netip.Addr, patience time.Duration) bool {
	return w.AnswersTCP(ctx, ip, ip, patience)
}

// The clock of this test is simulated.
func TestBreakAndRepairAreReportedWithin90Seconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var names []string
		for i := range 20 {
			names = append(names, fmt.Sprint("node", i))
		}
		cluster, wire := clusterOf(names...), new(slowWire)
		wire.Store(&network{})
		var changes atomic.Int32
		p := &Prober{
			Interval: 10 * time.Second, Wire: wire, Topology: func() Topology { return cluster },
			Changed: func() { changes.Add(1) }, Gauge: NewGauge(prometheus.NewRegistry()), Log: slog.New(slog.DiscardHandler),
		}
		if unconnected := (&Prober{Interval: p.Interval, Topology: func() Topology { return Topology{} }}); unconnected.IsBehind() {
			t.Error("the prober of an agent without a network is behind")
		}
		if !p.IsBehind() {
			t.Error("the prober is not behind before its first probes")
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- p.Run(ctx) }()
		for i, step := range []struct {
			network network
			want    v1alpha1.PathResult
		}{
			{network{}, v1alpha1.PathOK},
			{network{isBlocked: true}, v1alpha1.PathTunnelBlocked},
			{network{}, v1alpha1.PathOK},
			{network{largest: 1350}, v1alpha1.PathMTUTooSmall},
			{network{}, v1alpha1.PathOK},
		} {
			wire.Store(&step.network)
			<-time.After(90 * time.Second)
			if got := p.Results(); len(got) != MaxPeers || got[0].Result != step.want || p.IsBehind() {
				t.Errorf("step %d: got %+v, want %s", i, got, step.want)
			}
			<-time.After(time.Hour + time.Millisecond) // the next change must not fall on the start of a round
			if got := int(changes.Load()); got != i+1 {
				t.Errorf("step %d: the results have changed %d times", i, got)
			}
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// The affinity of the former owner stays for a while.
func TestBlockThatWasTakenOverIsNotExpectedAtItsFormerOwner(t *testing.T) {
	cluster := clusterOf("a", "b")
	taken := netip.MustParsePrefix("10.64.9.0/24")
	for _, node := range []string{"a", "b"} {
		cluster.Affinities = append(cluster.Affinities, tunnel.Affinity{
			Key: datastore.AffinityKey{Owner: block.Host(node), CIDR: taken}, Value: datastore.Affinity{State: datastore.Confirmed},
		})
	}
	routed := cluster.Pools.BlocksByNode(cluster.Affinities)["b"]
	if got := ChooseTargets(cluster)[0].Blocks; !slices.Equal(got, routed) || slices.Contains(got, taken) {
		t.Errorf("the probes expect routes to %v, and the agent writes those to %v", got, routed)
	}
}

func TestRouteThatWinsByARule(t *testing.T) {
	p := classifyOn(t.Context(), network{isDown: true, foreignRoute: &Route{Link: "vpn0", Prefix: netip.MustParsePrefix("10.0.0.0/8"), Table: 52, Rule: 5270}})
	for _, word := range []string{"rule 5270", "10.0.0.0/8 dev vpn0 table 52", "ip rule add to 10.64.0.0/16 lookup main priority 5269"} {
		if p.Result != v1alpha1.PathNoRoute || !strings.Contains(p.Cause+p.Remedy, word) {
			t.Errorf("%+v lacks %q", p, word)
		}
	}
}

func TestBrokenPathEndsWithItsCause(t *testing.T) {
	for name, repair := range map[string]func(*Topology, *slowWire){
		"the path works again": func(_ *Topology, wire *slowWire) { wire.Store(&network{}) },
		"the peer has a new IP": func(c *Topology, _ *slowWire) {
			c.Version.Changes++
			c.Endpoints[1].Underlay.V4 = netip.MustParseAddr("192.0.2.99")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var cluster atomic.Pointer[Topology]
			before, after, wire := clusterOf("a", "b"), clusterOf("a", "b"), new(slowWire)
			cluster.Store(&before)
			wire.Store(&network{isBlocked: true})
			p := &Prober{
				Interval: time.Minute, Wire: wire, Topology: func() Topology { return *cluster.Load() },
				Changed: func() {}, Gauge: NewGauge(prometheus.NewRegistry()), Log: slog.New(slog.DiscardHandler),
			}
			go func() { _ = p.Run(t.Context()) }()
			<-time.After(10*time.Minute + 50*time.Second)
			if !IsFault(p.Results()[0].Result) {
				t.Fatalf("%s: before: %+v", name, p.Results())
			}
			repair(&after, wire)
			cluster.Store(&after)
			isFault := true
			for range p.Interval/time.Second + 10 { // one round, where a confirmation by rounds would take several
				<-time.After(time.Second)
				isFault = isFault && IsFault(p.Results()[0].Result)
			}
			if isFault {
				t.Errorf("%s: %+v", name, p.Results())
			}
			wire.Store(&network{})
			<-time.After(p.Interval) // no probe waits when the test ends
		})
	}
}

// mendedWire is a path that is repaired between the echoes and the other probes.
type mendedWire struct{ *network }

func (w mendedWire) AnswersARP(context.Context, string, tunnel.MAC, netip.Addr, time.Duration) bool {
	w.isBlocked = false
	return true
}

func TestRepairDuringARoundBlamesNoFirewall(t *testing.T) {
	o := Measure(t.Context(), mendedWire{&network{isBlocked: true}}, ChooseTargets(clusterOf("a", "b"))[0], 0, DefaultPatience)
	if got := Classify(o, problem.Agent); got.Result != v1alpha1.PathOK {
		t.Errorf("got %+v", got)
	}
}
