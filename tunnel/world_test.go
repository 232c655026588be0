// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

type mode = tunneltest.Mode

// world has three agents that see modes and endpoints late. Node 2 is behind a router.
type world struct {
	tunnel.ClusterFacts
	modes  []mode              // every mode so far
	stored [][]tunnel.Endpoint // the endpoints after every write so far
	agents []*agent
	now    time.Time
}

type agent struct {
	tunnel.NodeFacts
	mode, seen int // indexes of world.modes and world.stored
	history    tunnel.History
	kernel     tunnel.State
}

func newWorld(first mode) *world {
	w := &world{ClusterFacts: tunneltest.Cluster(3), modes: []mode{first}, stored: [][]tunnel.Endpoint{make([]tunnel.Endpoint, 3)}, now: time.Unix(0, 0)}
	for i := range 3 {
		a := &agent{NodeFacts: tunneltest.Node(i)}
		a.Host.WireGuard.Handshaken = map[tunnel.PublicKey]bool{}
		w.agents = append(w.agents, a)
	}
	w.agents[2].Host.Segments = nil
	w.settle(func() {})
	return w
}

func (w *world) endpoints() []tunnel.Endpoint { return w.stored[len(w.stored)-1] }

// write is a pass that ends before it publishes the result.
func (w *world) write(a *agent) tunnel.Endpoint {
	c := w.ClusterFacts
	w.modes[a.mode].ApplyTo(&c)
	c.Endpoints, a.Recent = w.stored[a.seen], a.history.Recent(w.now)
	d := tunnel.Plan(c, a.NodeFacts)
	a.history.Record(d, c.Endpoints[slices.Index(w.agents, a)].Problems, w.now)
	a.kernel = d.State
	maps.DeleteFunc(a.Host.WireGuard.Handshaken, func(k tunnel.PublicKey, _ bool) bool { return a.allowed(k) == nil })
	return tunnel.EndpointOf(stored(d.Endpoint))
}

// pass lets the agent see its own write, and so all earlier ones.
func (w *world) pass(a *agent) {
	if i, e := slices.Index(w.agents, a), w.write(a); !e.Equal(w.endpoints()[i]) {
		w.stored = append(w.stored, slices.Replace(slices.Clone(w.endpoints()), i, i+1, e))
		a.seen = len(w.stored) - 1
	}
}

func (w *world) catchUp(a *agent) {
	a.mode, a.seen = len(w.modes)-1, len(w.stored)-1
	w.pass(a)
}

// settle runs all agents but the stopped ones for half a minute, and calls check after each pass.
func (w *world) settle(check func(), stopped ...*agent) {
	for range 8 {
		for _, a := range w.agents {
			if !slices.Contains(stopped, a) {
				w.catchUp(a)
				check()
			}
		}
		w.shakeHands()
		w.now = w.now.Add(4 * time.Second)
	}
}

func (w *world) shakeHands() {
	for _, a := range w.agents {
		for _, b := range w.agents {
			if a.allowed(b.publicKey()) != nil && b.allowed(a.publicKey()) != nil {
				a.Host.WireGuard.Handshaken[b.publicKey()] = true
			}
		}
	}
}

// publicKeys saves most of the model's time.
var publicKeys = map[tunnel.PrivateKey]tunnel.PublicKey{}

func (a *agent) publicKey() tunnel.PublicKey {
	if _, ok := publicKeys[a.Key]; !ok {
		publicKeys[a.Key] = a.Key.Public()
	}
	return publicKeys[a.Key]
}

func (a *agent) allowed(k tunnel.PublicKey) []netip.Prefix {
	for _, p := range a.kernel.Peers {
		if p.Key == k {
			return p.Allowed
		}
	}
	return nil
}

// accepts reports whether the agent's filter passes the VXLAN and IPIP packets of another.
func (a *agent) accepts(from *agent) bool {
	t, source := a.kernel.Tables[0], from.Host.Addrs.V4
	return t.Subnet.Contains(source) || slices.Contains(t.Senders, source)
}

// send returns the way of a packet between two pods, and whether the packet arrives. held is the
// index of the family in NodeFacts.Held.
func (a *agent) send(to *agent, held int) (tunnel.Encap, bool) {
	src, dst := a.Held[held], to.Held[held]
	r := bestRoute(a.kernel, dst.Addr)
	receives := slices.ContainsFunc(to.kernel.Addresses, func(on tunnel.Address) bool {
		return on.Link == r.Link && on.Prefix.Addr().Is4() == dst.Addr.Is4()
	})
	switch encap := tunnel.EncapOf(r.Link); encap {
	case tunnel.VXLAN:
		return encap, receives && to.accepts(a) && nextHop(a.kernel, dst.Addr) == to.Host.Addrs.V4
	case tunnel.IPIP:
		return encap, receives && to.accepts(a) && r.Via == to.Host.Addrs.V4
	case tunnel.WireGuard:
		return encap, receives && slices.Contains(a.allowed(to.publicKey()), dst.Block) && slices.Contains(to.allowed(a.publicKey()), src.Block)
	default:
		return encap, a.Host.Segments != nil && to.Host.Segments != nil && r.Via == to.Host.Addrs.Of(pool.FamilyOf(dst.Addr))
	}
}

// wantNoLoss fails if a packet between two pods is lost, or is sent in clear text against the setting.
func (w *world) wantNoLoss(t rapid.TB) {
	t.Helper()
	for _, from := range w.agents {
		for _, to := range w.agents {
			for held := 0; held < 2 && from != to; held++ {
				way, arrives := from.send(to, held)
				if !arrives || way != tunnel.WireGuard && w.modes[from.mode].WireGuard == datastore.WireGuardRequired {
					t.Fatalf("%s sends to %s by %s, arrives: %t; modes %v; endpoints %s", from.Name, to.Held[held].Addr, way, arrives, w.modes, w.tunnels())
				}
			}
		}
	}
}

func (w *world) tunnels() (all []string) {
	for _, e := range w.endpoints() {
		all = append(all, fmt.Sprintf("%s (%s)", e.Active, e.Standby))
	}
	return all
}
