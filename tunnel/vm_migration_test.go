// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

func detours(s tunnel.State) []tunnel.Route {
	return slices.DeleteFunc(slices.Clone(s.Routes), func(r tunnel.Route) bool { return !r.Detour })
}

func TestAddressOfAVM(t *testing.T) {
	const own, foreign, unclaimed = "10.64.0.9", "10.64.1.9", "10.64.9.9"
	type seqs = map[int]uint64
	for name, tt := range map[string]struct {
		addr, active, alternate string // of an allocation with sequence 7
		before                  seqs   // of the host routes, by node
		publishes               uint64
		via                     string // of the detour
	}{
		"a target, from the block's node":            {addr: foreign, active: "node-1", alternate: "node-0", via: "192.0.2.12"},
		"a target, from a borrower":                  {addr: foreign, active: "node-2", alternate: "node-0", before: seqs{2: 5}, via: "192.0.2.13"},
		"a target with the block":                    {addr: own, active: "node-2", alternate: "node-0", before: seqs{2: 5}, via: "192.0.2.13"},
		"a target, in a block without affinity":      {addr: unclaimed, active: "node-2", alternate: "node-0", before: seqs{2: 5}, via: "192.0.2.13"},
		"a target that has missed the source's DEL":  {addr: own, active: "node-2", alternate: "node-0"},
		"a target that knows of the source's DEL":    {addr: foreign, alternate: "node-0"},
		"a target after the swap":                    {addr: own, active: "node-0", alternate: "node-2", before: seqs{2: 5}, publishes: 7},
		"a source does not publish a new sequence":   {addr: foreign, active: "node-0", alternate: "node-2", before: seqs{0: 5}, publishes: 5},
		"a source waits for the target's host route": {addr: foreign, active: "node-1", alternate: "node-0", before: seqs{0: 5}, publishes: 5},
		"a source gives way":                         {addr: foreign, active: "node-2", alternate: "node-0", before: seqs{0: 5, 2: 7}, via: "192.0.2.13"},
		"a source takes the address back":            {addr: foreign, active: "node-0", alternate: "node-2", before: seqs{0: 5, 2: 6}, publishes: 7},
		"both pods on one node":                      {addr: foreign, active: "node-0", alternate: "node-0", publishes: 7},
	} {
		t.Run(name, func(t *testing.T) {
			in, a := newInput(), tunneltest.VMAddress(tt.addr, 7, tt.active, tt.alternate)
			in.Held = append(in.Held, a)
			for node, seq := range tt.before {
				in.hostRoute(node, tt.addr, seq)
			}
			var published []tunnel.HostRoute
			if tt.publishes != 0 {
				published = []tunnel.HostRoute{{Addr: a.Addr, Seq: tt.publishes}}
			}
			var objects []string
			if tt.via != "" {
				objects = []string{"route " + tt.addr + "/32 via " + tt.via + " in table 108108", "IPv4 routing rule for table 108108"}
			}
			d := in.plan()
			wantSame(t, "published host routes", d.Endpoint.HostRoutes, published)
			wantSame(t, "detours and rules", append(texts(detours(d.State)), texts(d.RoutingRules)...), objects)
			wantSame(t, "problems", d.Endpoint.Problems, []tunnel.Problem{})
			wantSame(t, "an ADD may answer", d.Covers(a.Addr, a.Block), true)
		})
	}
}

func TestDetourOutlastsTheDEL(t *testing.T) {
	const vm = "10.64.1.9"
	var departures tunnel.Departures
	plan := func(hasPodRoute bool, held ...tunnel.Allocation) *tunnel.Desired {
		in := newInput()
		in.Held = append(in.Held, held...)
		in.Departing = departures.Update(in.NodeFacts, func(netip.Addr) bool { return hasPodRoute })
		return in.plan()
	}
	idle, active := tunneltest.VMAddress(vm, 7, "node-1", "node-0"), tunneltest.VMAddress(vm, 9, "node-0", "")
	detour, none := []string{"route " + vm + "/32 via 192.0.2.12 in table 108108"}, []string{}

	plan(true, idle)
	wantSame(t, "after the IPAM plugin's DEL", texts(detours(plan(true).State)), detour)
	wantSame(t, "in the next pass", texts(detours(plan(true).State)), detour)
	wantSame(t, "a new ADD may answer on this plan", plan(true).Covers(idle.Addr, idle.Block), false)
	wantSame(t, "after the veth's removal", texts(detours(plan(false).State)), none)
	wantSame(t, "with the route of a later pod", texts(detours(plan(true).State)), none)

	plan(true, idle)
	plan(true)
	wantSame(t, "when the VM starts on this node", texts(detours(plan(true, active).State)), none)
	wantSame(t, "after the DEL of that active pod", texts(detours(plan(true).State)), none)
}

func TestDetourIsEncrypted(t *testing.T) {
	in := &input{tunneltest.Required.Cluster(3), tunneltest.Node(0)}
	in.Held = append(in.Held, tunneltest.VMAddress("10.64.0.9", 7, "node-2", "node-0"))
	in.hostRoute(2, "10.64.0.9", 5)
	d := in.plan()
	wantSame(t, "detours", texts(detours(d.State)), []string{"route 10.64.0.9/32 on allod-wireguard in table 108108"})
	var allowed []tunnel.PublicKey
	for _, p := range d.Peers {
		if slices.Contains(p.Allowed, prefix("10.64.0.9/32")) {
			allowed = append(allowed, p.Key)
		}
	}
	wantSame(t, "peers with the address", allowed, []tunnel.PublicKey{in.Endpoints[2].PublicKey})
}

const (
	vmNodes = 3
	nowhere = -1
)

// vmWorld has one VM. A node sees the allocation as of its last write or read.
type vmWorld struct {
	*rapid.T
	cluster           tunnel.ClusterFacts
	active, alternate int // nodes
	stored            tunnel.Allocation
	seen              [vmNodes][]tunnel.Allocation
	kernels           [vmNodes]tunnel.State
}

func (w *vmWorld) setOwners(writer, active, alternate int) {
	names := map[int]string{0: "node-0", 1: "node-1", 2: "node-2"}
	w.active, w.alternate = active, alternate
	w.stored = tunneltest.VMAddress(w.stored.Addr.String(), w.stored.Seq+1, names[active], names[alternate])
	w.read(writer)
}

func (w *vmWorld) hasPod(node int) bool { return node == w.active || node == w.alternate }

func (w *vmWorld) read(node int) {
	if w.seen[node] = nil; w.hasPod(node) {
		w.seen[node] = []tunnel.Allocation{w.stored}
	}
}

func (w *vmWorld) pass(node int) {
	plan := func() *tunnel.Desired {
		n := tunneltest.Node(node)
		n.Held = append(n.Held, w.seen[node]...)
		return tunnel.Plan(w.cluster, n)
	}
	d := plan()
	if d.Outranked != nil {
		w.read(node)
		d = plan()
	}
	if d.Endpoint.Problems != nil {
		w.Fatalf("node %d reports %v", node, d.Endpoint.Problems)
	}
	w.kernels[node], w.cluster.Endpoints[node] = d.State, d.Endpoint
}

// deliver returns the node whose pod gets a packet for the VM.
func (w *vmWorld) deliver(at int) int {
	for range vmNodes + 1 {
		if at == nowhere {
			return at
		}
		s := w.kernels[at]
		if len(s.RoutingRules) > 0 {
			s.Routes = detours(s)
		} else if w.hasPod(at) {
			return at
		}
		hop := nextHop(s, w.stored.Addr)
		at = slices.IndexFunc(w.cluster.Endpoints, func(e tunnel.Endpoint) bool { return e.Underlay.V4 == hop })
	}
	w.Fatalf("packets circle through node %d", at)
	return nowhere
}

// settle gives each node three passes: to publish, to give way, and to withdraw.
func (w *vmWorld) settle() {
	for i := range 3 * vmNodes {
		w.pass(i % vmNodes)
	}
	for from := range vmNodes {
		if got := w.deliver(from); got != w.active && w.active != nowhere {
			w.Fatalf("packets of node %d reach node %d; the VM runs on node %d", from, got, w.active)
		}
	}
}

// swap promotes the alternate owner. Then the nodes read and plan in any order.
func (w *vmWorld) swap() {
	w.setOwners(w.alternate, w.alternate, w.active)
	for _, node := range rapid.SliceOfN(rapid.IntRange(0, vmNodes-1), 0, 6).Draw(w.T, "passes") {
		if rapid.Bool().Draw(w.T, "reads first") {
			w.read(node)
		}
		w.pass(node)
		w.deliver(node)
	}
}

// A VM starts, migrates and loses either pod. Packets never circle at a swap, and after each step
// they reach the active pod from every node.
func TestRoutesFollowAVM(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := vmWorld{T: t, cluster: tunneltest.Cluster(vmNodes), active: nowhere, alternate: nowhere}
		w.stored.Addr = addr(rapid.SampledFrom([]string{"10.64.0.9", "fd00:64::109", "10.64.9.9"}).Draw(t, "address"))
		for range 12 {
			switch node := rapid.IntRange(0, vmNodes-1).Draw(t, "node"); {
			case node == w.active:
				w.setOwners(node, nowhere, w.alternate)
			case node == w.alternate:
				w.setOwners(node, w.active, nowhere)
			case w.alternate != nowhere:
				w.swap()
			case w.active != nowhere:
				w.setOwners(node, w.active, node)
			default:
				w.setOwners(node, node, nowhere)
			}
			w.settle()
		}
	})
}
