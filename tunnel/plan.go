// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Cluster has the objects that all nodes see. Each list must be complete (INV-14), because a
// missing object takes its routes away.
type Cluster struct {
	Config     datastore.Config
	Pools      []pool.Pool // by name
	Affinities []Affinity
	Endpoints  []Endpoint
	Services   []pool.Occupied
}

// Affinity is a stored affinity.
type Affinity = datastore.Entry[datastore.AffinityKey, datastore.Affinity]

// Node is the node for which a plan is made.
type Node struct {
	Name, UID string
	Labels    map[string]string
	Held      []Allocation
	Host      Host
	Options
}

// Options are the settings in which nodes may differ.
type Options struct {
	MTU             int  // of the link; 0: [Underlay.PodMTU]
	ChecksumOffload bool // cases T31 to T33
	RandomPorts     bool // cases T38, T76
}

// Desired is the result of [Plan].
type Desired struct {
	State
	Endpoint Endpoint // to publish
	// Peers counts the nodes that this node reaches. Unreachable counts the nodes with a block or
	// a host route that it does not reach.
	Peers, Unreachable int
	// Outranked has the host routes of other nodes that win an address of this node. Most likely
	// the address was released behind the node's back, so the node should read its blocks again.
	Outranked []HostRoute

	live          []pool.Pool
	pools         Pools
	blocks, hosts owners
}

// Families returns both address families.
func Families() []pool.Family { return []pool.Family{pool.V4, pool.V6} }

// Plan returns the objects for the kernel of a node, and the node's endpoint. If no pool asks for
// a tunnel or for NAT, the State is empty.
func Plan(c Cluster, n Node) *Desired {
	pools, problems := c.PodPools(n)
	d := &Desired{live: c.livePools(), pools: pools, Endpoint: Endpoint{Node: n.Name, NodeUID: n.UID, Underlay: n.Host.Addrs}}
	d.Endpoint.Report(problems...)
	link := d.planLink(c, n)
	if link.Name != "" {
		d.Endpoint.Report(n.Host.hiddenSubnets(pools)...)
		d.planAddresses(link, n)
		d.planRoutes(link, d.planPeers(link, c, n))
	}
	for _, f := range Families() {
		d.planForwarding(link, n, f)
	}
	d.Endpoint.Report(n.Host.firewalls(pools, c.port())...)
	return d
}

func (c Cluster) port() int { return cmp.Or(c.Config.VXLANPort, datastore.DefaultVXLANPort) }

// planLink returns the zero Link if the node gets no tunnel.
func (d *Desired) planLink(c Cluster, n Node) Link {
	if !slices.ContainsFunc(d.pools, asksForVXLAN) {
		return Link{}
	}
	l := Link{
		Name: VXLANLink, Local: n.Host.Addrs.First(), VNI: cmp.Or(c.Config.VXLANVNI, datastore.DefaultVXLANVNI), Port: c.port(),
		MTU: cmp.Or(n.MTU, n.Host.PodMTU()), ChecksumOffload: n.ChecksumOffload,
	}
	switch {
	case !l.Local.IsValid():
		d.Endpoint.Report(Problemf(NoUnderlay, "the Node has no InternalIP that other nodes can reach, so it gets no tunnel; start the kubelet with --node-ip"))
		return Link{}
	case n.Host.NIC == "":
		d.Endpoint.Report(Problemf(NoUnderlay, "no interface has the node's InternalIP %s; restore the address, or start the kubelet with another --node-ip", l.Local))
	}
	if l.Local.Is6() {
		l.Name = VXLANV6Link
	}
	if n.Host.MTU != 0 && l.MTU > n.Host.PodMTU() {
		d.Endpoint.Report(Problemf(MTUTooLarge, "the setting mtu is %d, and interface %s has room for %d, so large packets travel in fragments; lower or remove ALLOD_MTU", l.MTU, n.Host.NIC, n.Host.PodMTU()))
	}
	if l.MTU < MinMTU6 && d.pools.NeedTunnel(pool.V6) {
		d.Endpoint.Report(Problemf(MTUTooSmall, "the tunnel has room for %d bytes, and IPv6 needs %d, so large packets travel in fragments; raise the MTU of the node's interface, or the setting mtu", l.MTU, MinMTU6))
		l.MTU = MinMTU6
	}
	l.MAC = macOf(n.Name, l.Name)
	d.Links, d.Endpoint.MAC, d.Endpoint.MTU = []Link{l}, l.MAC, l.MTU
	return l
}

func (d *Desired) planAddresses(link Link, n Node) {
	var used []netip.Addr
	for _, f := range Families() {
		if a := d.pools.ChooseAddress(n, f).Use; a.IsValid() {
			used = append(used, a)
			d.Addresses = append(d.Addresses, Address{Link: link.Name, Prefix: single(a)})
		} else if d.pools.NeedTunnel(f) {
			d.Endpoint.Report(d.pools.noAddress(n, f))
		}
	}
	d.Endpoint.Tunnel = PairOf(used...)
}

// planPeers plans FDB entries and neighbours, and decides which node gets which packets. It returns
// the peers that the node reaches, by name.
func (d *Desired) planPeers(link Link, c Cluster, n Node) map[string]*Endpoint {
	all, refused := Peers(c.Endpoints)
	if p, ok := refused[n.Name]; ok {
		d.Endpoint.Report(p)
	}
	reached := make(map[string]*Endpoint, len(all))
	families := slices.DeleteFunc(Families(), func(f pool.Family) bool { return !d.pools.NeedTunnel(f) })
	d.FDB, d.Neighbours = make([]FDBEntry, 0, len(all)), make([]Neighbour, 0, len(all)*len(families))
	d.blocks, d.hosts = blockOwners(c.Affinities, d.pools), owners{}
	for _, peer := range all {
		if peer.Node == n.Name {
			continue
		}
		d.hosts.offerHostRoutes(peer, d.pools)
		if !d.Endpoint.reaches(peer) {
			continue
		}
		reached[peer.Node] = peer
		d.FDB = append(d.FDB, FDBEntry{Link: link.Name, MAC: peer.MAC, Dst: peer.Underlay.First()})
		for _, f := range families {
			if gateway := peer.gateway(f); gateway.IsValid() {
				d.Neighbours = append(d.Neighbours, Neighbour{link.Name, gateway, peer.MAC})
			}
		}
	}
	d.publishHostRoutes(n.Held)
	return reached
}

func (d *Desired) planRoutes(link Link, peers map[string]*Endpoint) {
	unreachable := map[string]bool{}
	d.Routes = make([]Route, 0, len(d.blocks)+len(d.hosts))
	route := func(dst netip.Prefix, node string) {
		f, peer := pool.FamilyOf(dst.Addr()), peers[node]
		if peer == nil || !peer.gateway(f).IsValid() {
			unreachable[node] = true
			return
		}
		mtu := min(link.MTU, cmp.Or(peer.MTU, link.MTU))
		if f == pool.V6 {
			mtu = max(mtu, MinMTU6)
		}
		d.Routes = append(d.Routes, Route{Dst: dst, Metric: Metric, Link: link.Name, Via: peer.gateway(f), Src: d.Endpoint.Tunnel.Of(f), MTU: mtu})
	}
	// Host routes come first: a new blackhole or block must not catch a borrowed address.
	for dst, o := range d.hosts.sorted {
		if o.node != d.Endpoint.Node { // the main plugin writes the routes to local pods
			route(dst, o.node)
		}
	}
	for dst, o := range d.blocks.sorted {
		// A block can be a single address, and another node can have borrowed the address.
		if _, borrowed := d.hosts[dst]; o.node == d.Endpoint.Node {
			d.Routes = append(d.Routes, Route{Dst: dst, Metric: BlackholeMetric})
		} else if !borrowed {
			route(dst, o.node)
		}
	}
	d.Peers, d.Unreachable = len(peers), len(unreachable)
}

// planForwarding plans the sysctls and the rules of one family.
func (d *Desired) planForwarding(link Link, n Node, f pool.Family) {
	t := Table{Family: f, Masquerade: d.pools.ranges(f, asksForNAT), RandomPorts: n.RandomPorts, Source: d.Endpoint.Tunnel.Of(f)}
	if len(t.Masquerade) > 0 {
		t.Exempt = append(d.pools.ranges(f, func(pool.Pool) bool { return true }), multicast(f))
	}
	if d.pools.NeedTunnel(f) {
		t.Link = link.Name
	}
	if pool.FamilyOf(link.Local) == f {
		t.VNI, t.Port = link.VNI, link.Port
	}
	if len(t.Masquerade) > 0 || t.Source.IsValid() || t.Port != 0 {
		d.Tables = append(d.Tables, t)
	}
	forwarded := d.pools.ranges(f, asksForNetwork)
	if len(forwarded) == 0 {
		return
	}
	d.Sysctls = append(d.Sysctls, n.Host.sysctls(f, t.Link)...)
	if slices.Contains(n.Host.ForwardDrops, f) {
		d.Firewalls = append(d.Firewalls, Firewall{Family: f, Accept: forwarded})
	}
}

func multicast(f pool.Family) netip.Prefix {
	if f == pool.V4 {
		return netip.MustParsePrefix("224.0.0.0/4")
	}
	return netip.MustParsePrefix("ff00::/8")
}
