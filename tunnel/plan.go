// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// ClusterFacts has the objects that all nodes see. Each list must be complete (INV-14), because a
// missing object takes its routes away.
type ClusterFacts struct {
	Config     datastore.Config
	Pools      []pool.Pool // by name
	Affinities []Affinity
	Endpoints  []Endpoint
	Services   []pool.Occupied // a single address is that of the API server
	// Underlays are addresses of nodes that may have no endpoint yet. Such a node cannot publish one while
	// the answers of the API server enter the tunnel.
	Underlays []netip.Addr
}

// Affinity is a stored affinity.
type Affinity = datastore.Entry[datastore.AffinityKey, datastore.Affinity]

// NodeFacts is the node for which a plan is made.
type NodeFacts struct {
	Name, UID string
	Labels    map[string]string
	Held      []Allocation
	Host      HostFacts
	Key       PrivateKey // needed if [Needs] has WireGuard
	// Inherited, unless zero, is the MAC address of a VXLAN link that another program has made. The link
	// keeps the address, because that program's peers know it.
	Inherited MAC
	// Broken are the types whose link the kernel has refused, see [Reconciler.Follow].
	Broken Set
	// lostSubnet is the former subnet of the underlay address, while no interface has that address.
	lostSubnet netip.Prefix
	// Recent are the types that were in use a moment ago, see [History].
	Recent Set
	// Departing are former alternate allocations whose pod still has its route, see [Departures].
	Departing []Allocation
	Options
}

// Options are the settings in which nodes may differ.
type Options struct {
	MTU             int           // of all links; 0: [Underlay.Room]
	ChecksumOffload bool          // cases T31 to T33
	RandomPorts     bool          // cases T38, T76
	Keepalive       time.Duration // of WireGuard; 0: none (case T67)
}

// Desired is the result of [Plan].
type Desired struct {
	State
	Endpoint Endpoint // to publish
	// Reached counts the nodes that this node reaches. Unreachable counts the nodes with a block or
	// a host route that it does not reach.
	Reached, Unreachable int
	Silent               int // the WireGuard peers that no longer answer; set by [History.Record]
	// RouteCounts counts the routes to other nodes, by encapsulation.
	RouteCounts [Direct + 1]int
	// Outranked has the host routes of other nodes that win an address of this node. Most likely
	// a VM has moved or the address was released, so the node should read its blocks again.
	Outranked []HostRoute

	inUse         Set // the tunnels that the node wants, or that a route takes
	waits         []wait
	encryption    encryption
	live          []pool.Pool
	needs         Needs
	blocks, hosts routeTargets
	alternates    []netip.Addr // see [Allocation.isAlternate]
	isEntangled   bool         // see [planner.findEntanglement]
	isExcerpt     bool         // State and the sessions cover only some peers, see [Tracker]
}

// planner has the input of a plan, and the results that later steps need.
type planner struct {
	*Desired
	cluster ClusterFacts
	node    NodeFacts
	links   [Direct]Link // by encapsulation; the zero Link: none
	offered Set          // the needed tunnels that work
}

// Plan returns the objects for the kernel of a node, and the node's endpoint. If no pool asks for
// a tunnel or for NAT, the State is empty.
func Plan(c ClusterFacts, n NodeFacts) *Desired {
	needs, problems := c.Needs(n)
	d := &Desired{live: c.livePools(), needs: needs, Endpoint: n.BareEndpoint()}
	d.Endpoint.WireGuard, d.Endpoint.Claim = needs.WireGuard, c.precedenceOf(n)
	d.Endpoint.Report(problems...)
	p := planner{Desired: d, cluster: c, node: n}
	if needs.Types() != 0 {
		p.planTunnels()
	}
	if needs.isEncryptionRequired() {
		p.planClearTextBlackholes()
	}
	for _, f := range Families() {
		p.planForwarding(f)
	}
	d.Endpoint.Report(n.Host.firewallProblems(needs.Pools, d.Links)...)
	d.Endpoint.Report(barrierProblems(n.Host.Barriers, needs.Pools)...)
	d.isEntangled = p.findEntanglement()
	return d
}

// planTunnels plans links, addresses, peers and routes, and fills in the tunnels and the problems of the node's
// endpoint. Each step uses the results of the steps before it.
func (p *planner) planTunnels() {
	e, host := &p.Endpoint, p.node.Host
	switch local := host.Addrs.First(); {
	case !local.IsValid():
		e.Report(Problemf(NoUnderlay, "the Node has no InternalIP, and no ExternalIP that an interface has, so it gets no tunnel; start the kubelet with --node-ip, set ALLOD_UNDERLAY, or annotate the Node with %s", UnderlayAnnotation))
		return
	case host.NIC == "":
		e.Report(Problemf(NoUnderlay, "no interface has the node's underlay address %s; restore the address, or annotate the Node with another as %s. Name the outer address of a 1:1 NAT in %s", local, UnderlayAnnotation, PublicAnnotation))
	}
	endpoints, refused := Peers(p.cluster.Endpoints)
	if problem, ok := refused[e.Node]; ok {
		e.Report(problem)
	}
	e.Report(e.underlayFamilyProblems(endpoints)...)
	e.Report(host.hiddenSubnetProblems(p.needs.Pools)...)
	e.Networks = host.Networks()

	keys := nodesByKey(endpoints)
	p.offered = p.needs.Types() &^ p.node.Broken
	p.withholdTunnelsAwaitingPool()
	p.planKey(keys)
	p.planLinks()
	p.planAddresses()
	p.planRouteTargets(endpoints)
	peers := p.findReachablePeers(endpoints, keys)
	p.planVXLAN(peers)
	p.planWireGuard(peers)
	p.inUse = p.planRoutes(peers) | p.needs.Wanted
	p.planDetours()
	e.Active = p.offered & (p.inUse | p.node.Recent)
	e.Standby = p.offered &^ e.Active
	p.noteModeChangeWaits()
}
