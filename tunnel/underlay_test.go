// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

func pair(text string) tunnel.Pair {
	p, err := tunnel.ParsePair(text)
	if err != nil {
		panic(err)
	}
	return p
}

func TestChooseUnderlay(t *testing.T) {
	var have []tunnel.InterfaceAddress
	for line := range strings.Lines(`allod-vxlan 10.64.0.2/32
		veth1234 10.64.0.1/32
		kube-ipvs0 10.96.0.1/32
		kube-ipvs0 192.0.2.11/32
		eth0 192.0.2.11/24
		eth0 2001:db8::11/64
		eth1 10.1.0.200/32
		eth1 10.1.0.11/24
		eth1 10.1.0.12/24
		eth1 fe80::11/64
		eth1 fd01::11/64`) {
		fields := strings.Fields(line)
		have = append(have, tunnel.InterfaceAddress{NIC: fields[0], Prefix: prefix(fields[1])})
	}
	const internal = "192.0.2.11,2001:db8::11"
	for name, tt := range map[string]struct {
		internal, external, annotation, public string
		selector                               tunnel.Selector
		previous                               tunnel.Underlay
		want, wantPublic                       string
		problem                                tunnel.Reason
	}{
		"the InternalIPs":                     {internal: internal, external: "10.1.0.11", want: internal},
		"an InternalIP that no interface has": {internal: "203.0.113.1", external: "192.0.2.11", want: "203.0.113.1"},
		"no IPv4 beside an IPv6 InternalIP":   {internal: "2001:db8::11", external: "192.0.2.11", want: "2001:db8::11"},
		"an ExternalIP that an interface has": {external: "192.0.2.11,2001:db8::99", want: "192.0.2.11"},
		"an ExternalIP behind NAT":            {external: "203.0.113.1"},
		"no address any more":                 {previous: tunnel.Underlay{Addrs: pair("192.0.2.11")}, want: "192.0.2.11"},

		"the pods' gateway":              {internal: "10.64.0.1", previous: tunnel.Underlay{Addrs: pair("192.0.2.11")}, want: "192.0.2.11", problem: tunnel.NodeInPool},
		"a gateway that no link has now": {internal: "10.65.0.1", previous: tunnel.Underlay{Addrs: pair("192.0.2.11")}, want: "192.0.2.11", problem: tunnel.UnderlayNotFound},
		"the gateway in one family":      {internal: "10.64.0.1,2001:db8::11", previous: tunnel.Underlay{Addrs: pair(internal)}, want: internal, problem: tunnel.NodeInPool},
		"a published tunnel address":     {internal: "10.64.0.2", previous: tunnel.Underlay{Addrs: pair("10.64.0.2")}, problem: tunnel.NodeInPool},
		"the gateway in the annotation":  {internal: internal, annotation: "10.64.0.1", want: internal, problem: tunnel.AnnotationInvalid},
		"the gateway as ExternalIP":      {external: "10.64.0.1"},

		"an interface, without its VIP":       {internal: internal, selector: "eth1", want: "10.1.0.11,fd01::11"},
		"a wildcard":                          {internal: internal, selector: "ens*,eth[1-9]", want: "10.1.0.11,fd01::11"},
		"a CIDR, without the cluster's own":   {internal: internal, selector: "10.0.0.0/8", want: "10.1.0.11"},
		"an IPv6 CIDR takes the tunnel along": {internal: internal, selector: "fd01::/16", want: "fd01::11"},
		"the first term wins":                 {internal: internal, selector: "10.1.0.12/32,eth0", want: "10.1.0.12,2001:db8::11"},
		"an address of the Node wins":         {external: "10.1.0.12", selector: "10.1.0.0/24", want: "10.1.0.12"},
		"the previous address wins":           {internal: internal, selector: "10.1.0.0/24", previous: tunnel.Underlay{Addrs: pair("10.1.0.12")}, want: "10.1.0.12"},
		"no match":                            {internal: internal, selector: "eth7", want: internal, problem: tunnel.UnderlayNotFound},

		"the annotation":               {internal: internal, selector: "eth7", annotation: " 10.1.0.12, fd01::11", want: "10.1.0.12,fd01::11"},
		"a typo on a new node":         {internal: internal, annotation: "10.1.0.12/24", want: internal, problem: tunnel.AnnotationInvalid},
		"a typo on a running node":     {internal: internal, annotation: "10.1.0.11,10.1.0.12", previous: tunnel.Underlay{Addrs: pair("10.1.0.12")}, want: "10.1.0.12", problem: tunnel.AnnotationInvalid},
		"an address of no interface":   {internal: internal, annotation: "10.1.0.99", previous: tunnel.Underlay{Addrs: pair("10.1.0.12")}, want: "10.1.0.12", problem: tunnel.AnnotationInvalid},
		"the same on a new node":       {internal: internal, annotation: "10.1.0.99", want: "10.1.0.99"},
		"the interface has lost it":    {internal: internal, annotation: "10.1.0.99", previous: tunnel.Underlay{Addrs: pair("10.1.0.99")}, want: "10.1.0.99"},
		"a public address":             {internal: internal, public: "203.0.113.1", want: internal, wantPublic: "203.0.113.1"},
		"a public address without NAT": {internal: internal, public: "192.0.2.11", want: internal},
		"a public address of no use":   {internal: "192.0.2.11", public: "2001:db8:9::1", want: "192.0.2.11", problem: tunnel.AnnotationInvalid},
		"a typo in the public address": {internal: internal, public: "127.0.0.1", previous: tunnel.Underlay{Public: pair("203.0.113.1")}, want: internal, wantPublic: "203.0.113.1", problem: tunnel.AnnotationInvalid},
		"a public address is removed":  {internal: internal, previous: tunnel.Underlay{Public: pair("203.0.113.1")}, want: internal},
	} {
		t.Run(name, func(t *testing.T) {
			node := tunnel.NodeAddresses{InternalIPs: pair(tt.internal).All(), ExternalIPs: pair(tt.external).All(), UnderlayText: tt.annotation, PublicText: tt.public}
			u, problems := node.ChooseUnderlay(tt.selector, have, tt.previous)
			wantSame(t, "addresses", []tunnel.Pair{u.Addrs, u.Public}, []tunnel.Pair{pair(tt.want), pair(tt.wantPublic)})
			wantSame(t, "problems", fmt.Sprint(reasons(problems)), fmt.Sprintf("[%s]", tt.problem))
			published := tunnel.NodeFacts{Host: tunnel.HostFacts{Underlay: u}}.BareEndpoint()
			wantSame(t, "read from the endpoint", tunnel.EndpointOf(stored(published)).Chosen(), u)
		})
	}
}

func TestParseSelector(t *testing.T) {
	for text, isValid := range map[string]bool{
		"": true, "eth0.100, bond* fd00::/8,10.0.0.0/8": true,
		"10.0.0.5": false, "fd00::5": false, "10.0.0.0/33": false, "eth[": false, "interface=eth1": false,
	} {
		if _, err := tunnel.ParseSelector(text); (err == nil) != isValid {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// behindNAT returns node i at a site whose private network has the addresses of node 0.
func behindNAT(i int, public string) tunnel.NodeFacts {
	n := tunneltest.Node(i)
	n.Host.Addrs, n.Host.Public = tunneltest.Node(0).Host.Addrs, pair(public)
	n.Host.Addrs.V6, n.Host.Segments = netip.Addr{}, n.Host.Segments[:1]
	return n
}

func TestNodesBehindNAT(t *testing.T) {
	in := newInput()
	in.Pools[0].Spec.VXLANMode = pool.CrossSubnet
	publish := func(i int, n tunnel.NodeFacts) {
		in.Endpoints[i] = tunnel.EndpointOf(stored(tunnel.Plan(in.ClusterFacts, n).Endpoint))
	}
	in.NodeFacts = behindNAT(0, "203.0.113.10")
	publish(0, in.NodeFacts)
	publish(1, behindNAT(1, "203.0.113.11"))

	d := in.plan()
	wantSame(t, "the address that older agents read", stored(d.Endpoint).Spec.UnderlayAddress, "203.0.113.10")
	wantSame(t, "the next pass writes nothing", d.Endpoint.Equal(in.Endpoints[0]), true)
	wantSame(t, "problems", d.Endpoint.Problems, []tunnel.Problem{})
	wantSame(t, "local address of the link", d.Links[0].Local, addr("192.0.2.11"))
	wantSame(t, "routes", texts(d.Routes[1:]), []string{"route 10.64.1.0/26 via 203.0.113.11", "route 10.64.2.0/26 via 192.0.2.13"})
	wantSame(t, "link to a node that seems to be a neighbour", d.Routes[2].Link, tunnel.VXLANLink)

	publish(0, behindNAT(0, "203.0.113.11"))
	_, refused := tunnel.Peers(in.Endpoints)
	wantSame(t, "after the older node has copied the public address", slices.Sorted(maps.Keys(refused)), []string{"node-0"})

	in.Endpoints[1].NotReady = true
	_, refused = tunnel.Peers(in.Endpoints)
	wantSame(t, "after the node that had it has failed", slices.Sorted(maps.Keys(refused)), []string{"node-1"})
}

func TestEveryAddressOfANodeStaysOutOfTheTunnel(t *testing.T) {
	const inPool = "10.64.2.9"
	for name, u := range map[string]tunnel.Underlay{
		"public":     {Addrs: pair("192.0.2.12"), Public: pair(inPool)},
		"private":    {Addrs: pair(inPool), Public: pair("203.0.113.11")},
		"InternalIP": {Addrs: pair("192.0.2.12"), Internal: pair(inPool)},
	} {
		in, n := newInput(), tunneltest.Node(1)
		n.Host.Addrs, n.Host.Public, n.Host.Internal = u.Addrs, u.Public, u.Internal
		in.Endpoints[1] = tunnel.EndpointOf(stored(tunnel.Plan(in.ClusterFacts, n).Endpoint))
		wantSame(t, name, reasons(in.Endpoints[1].Problems), []tunnel.Reason{tunnel.NodeInPool})
		for _, r := range in.plan().Routes {
			if r.Dst.Contains(addr(inPool)) {
				t.Errorf("%s: %v covers the address", name, r)
			}
		}
	}
}

func TestLinkMTU(t *testing.T) {
	for name, tt := range map[string]struct {
		nic, path, setting int
		isOlder, hasIPv6   bool
		want               int
		problem            tunnel.Reason
	}{
		"the path is narrower":                 {nic: 1500, path: 1400, want: 1350},
		"the path is wider":                    {nic: 1500, path: 9000, want: 8950},
		"the address is on lo":                 {path: 1400, want: 1350},
		"the path is unknown":                  {nic: 9000, want: 8950},
		"an older node, a wider path":          {nic: 1500, path: 9000, isOlder: true, want: 1450},
		"an older node, a narrower path":       {nic: 1500, path: 1400, isOlder: true, want: 1450, problem: tunnel.MTUExceedsPath},
		"an older node with the address on lo": {path: 1400, isOlder: true, want: 1450, problem: tunnel.MTUExceedsPath},
		"a setting beyond the path":            {nic: 1500, path: 1400, setting: 1400, want: 1400, problem: tunnel.MTUTooLarge},
		"no room for IPv6":                     {nic: 1280, path: 1280, hasIPv6: true, want: 1280, problem: tunnel.MTUTooSmall},
		"no room for IPv6, the least setting":  {nic: 1280, path: 1280, setting: 1280, hasIPv6: true, want: 1280, problem: tunnel.MTUTooSmall},
		"no room for IPv6, a higher setting":   {nic: 1280, path: 1280, setting: 1300, hasIPv6: true, want: 1300, problem: tunnel.MTUTooLarge},
		"room for IPv6, a lower setting":       {nic: 1500, path: 1500, setting: 1200, hasIPv6: true, want: 1280},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInput()
			if tt.hasIPv6 {
				in.ClusterFacts = tunneltest.Cluster(3)
			}
			in.Host.MTU, in.Host.Path, in.Host.FollowsPath, in.MTU = tt.nic, tunnel.Path{NIC: "vpn0", MTU: tt.path}, !tt.isOlder, tt.setting
			d := in.plan()
			wantSame(t, "MTU", d.Links[0].MTU, tt.want)
			wantSame(t, "problems", fmt.Sprint(reasons(d.Endpoint.Problems)), fmt.Sprintf("[%s]", tt.problem))
			wantSame(t, "Ready", stored(d.Endpoint).Status.Conditions[0].Status == "True", tt.problem != tunnel.MTUTooLarge)
		})
	}
}

// The only fault of the MTU advises to remove the setting. That must end all faults, in every mode.
func TestNodeIsReadyWithoutTheSettingMTU(t *testing.T) {
	for _, mode := range []tunneltest.Mode{tunneltest.VXLAN, tunneltest.IPIP, tunneltest.Required} {
		c, n := mode.Cluster(2), tunneltest.Node(0)
		for n.Host.MTU = 1270; n.Host.MTU <= 1350; n.Host.MTU += 10 {
			for _, n.MTU = range []int{0, tunnel.MinMTU6} {
				for _, p := range tunnel.Plan(c, n).Endpoint.Problems {
					if p.IsFault() {
						t.Errorf("%+v, interface %d, setting %d: %v", mode, n.Host.MTU, n.MTU, p)
					}
				}
			}
		}
	}
}

func TestPublicAddressDoesNotDisplaceTheNodeThatHasIt(t *testing.T) {
	c := tunneltest.Cluster(3)
	mistaken := behindNAT(1, c.Endpoints[2].Underlay.First().String())
	c.Endpoints[1] = tunnel.EndpointOf(stored(tunnel.Plan(c, mistaken).Endpoint))
	_, refused := tunnel.Peers(c.Endpoints)
	wantSame(t, "refused", slices.Sorted(maps.Keys(refused)), []string{"node-1"})

	c.Endpoints[2].NotReady = true
	_, refused = tunnel.Peers(c.Endpoints)
	wantSame(t, "refused while the other node's kubelet is away", slices.Sorted(maps.Keys(refused)), []string{"node-1"})

	c.Endpoints[2].Internal, c.Endpoints[2].Underlay = c.Endpoints[2].Underlay, pair("10.1.0.13")
	_, refused = tunnel.Peers(c.Endpoints)
	wantSame(t, "refused if the other node's tunnel is on a second network", slices.Sorted(maps.Keys(refused)), []string{"node-1"})
}

func TestNodeOfAnotherUnderlayFamilyIsNotReady(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes, overIPv6 int
		want            []int // the nodes that report the fault
	}{
		"one node on IPv6":           {nodes: 3, overIPv6: 1, want: []int{0}},
		"one node on IPv4":           {nodes: 3, overIPv6: 2, want: []int{2}},
		"all nodes on IPv6":          {nodes: 2, overIPv6: 2},
		"a node alone":               {nodes: 1, overIPv6: 1},
		"one of two has only IPv6":   {nodes: 2, overIPv6: 1, want: []int{0}},
		"two of four have only IPv6": {nodes: 4, overIPv6: 2, want: []int{0, 1}},
	} {
		c, nodes := tunneltest.Cluster(tt.nodes), make([]tunnel.NodeFacts, tt.nodes)
		for i := range nodes {
			nodes[i] = tunneltest.Node(i)
			if i < tt.overIPv6 {
				nodes[i].Host.Addrs.V4 = netip.Addr{}
			}
			c.Endpoints[i] = tunnel.EndpointOf(stored(tunnel.Plan(c, nodes[i]).Endpoint))
		}
		var faulty []int
		for i, n := range nodes {
			if slices.Contains(reasons(tunnel.Plan(c, n).Endpoint.Problems), tunnel.UnderlayFamily) {
				faulty = append(faulty, i)
			}
		}
		wantSame(t, name, faulty, tt.want)
	}
}

// A strict filter must stay unless it would drop the packets of pods.
func TestWhenTheUnderlayLosesItsStrictFilter(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*input)
		want   bool
	}{
		"Always with NAT":       {func(*input) {}, false},
		"no NAT":                {func(in *input) { in.Pools[0].Spec.NATOutgoing = false }, true},
		"no NAT to the nodes":   {func(in *input) { in.Config.NATExcept = "192.0.2.0/24" }, true},
		"no NAT in IPv6":        {func(in *input) { in.Config.NATExcept = "2001:db8::/32" }, false},
		"a second network":      {func(in *input) { in.Host.Internal = pair("198.51.100.11") }, true},
		"another way to a peer": {func(in *input) { in.Host.Path.NIC = "eth1" }, true},
		"CrossSubnet":           {func(in *input) { in.Pools[0].Spec.VXLANMode = pool.CrossSubnet }, true},
		"a migration, Flannel":  {func(in *input) { in.Inherited = tunnel.MAC{2, 0, 0, 0, 0, 9} }, true},
	} {
		in := newInput()
		in.Pools[0].Spec.VXLANMode, in.Pools[0].Spec.NATOutgoing, in.Host.StrictRPFilter = pool.Always, true, []string{"eth0"}
		tt.change(in)
		wantSame(t, name, slices.Contains(in.plan().Sysctls, tunnel.Sysctl{Path: "ipv4/conf/eth0/rp_filter", Value: "2"}), tt.want)
		invitesDirectPackets := slices.ContainsFunc(in.plan().Endpoint.Networks, func(n netip.Prefix) bool { return n.Addr().Is4() })
		wantSame(t, name+", the network is published", invitesDirectPackets, tt.want)
	}
}
