// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"maps"
	"reflect"
	"slices"

	"github.com/allod/allod/ipam/datastore"
)

// Tracker keeps the endpoints and affinities of a cluster, and plans and writes only what their changes touch. The
// zero value is an empty cluster. It is not safe for concurrent use.
//
// It has no planner of its own. It cuts an excerpt out of the cluster: the planning node, the changed nodes, and
// the nodes that contend with any of these for an address, a block or a key. It calls [Plan] for the excerpt as it
// was and as it is, and writes the difference. That equals the difference of the two whole plans if the three plans
// (the last one, and both for the excerpt) agree in everything that all peers share; see hasSameFrame. Otherwise the
// Tracker plans the whole cluster. TestTrackerEqualsWholePlan compares the two ways.
//
// The methods take a Cluster named shared, which has everything but endpoints and affinities.
type Tracker struct {
	members
	sessions Sessions
	before   map[string]member // the nodes that have changed since the last plan, with their objects then
	last     *basis            // nil before the first plan
}

// basis is a plan that was carried out, with its input.
type basis struct {
	shared ClusterFacts
	node   NodeFacts
	plan   Desired
}

// SetEndpoint stores the endpoint of a node. nil removes it.
func (t *Tracker) SetEndpoint(node string, e *Endpoint) {
	m := t.byName[node]
	m.endpoint = e
	t.setMember(node, m)
}

// SetAffinity stores an affinity. nil removes it.
func (t *Tracker) SetAffinity(key datastore.AffinityKey, a *datastore.Affinity) {
	m := t.byName[key.Owner.Name]
	m.affinities = slices.Clone(m.affinities)
	switch i := slices.IndexFunc(m.affinities, func(had Affinity) bool { return had.Key == key }); {
	case i >= 0 && a != nil:
		m.affinities[i].Value = *a
	case i >= 0:
		m.affinities = slices.Delete(m.affinities, i, i+1)
	case a != nil:
		m.affinities = append(m.affinities, Affinity{Key: key, Value: *a})
	}
	t.setMember(key.Owner.Name, m)
}

func (t *Tracker) setMember(node string, m member) {
	if old, hasChanged := t.put(node, m); hasChanged {
		t.noteChange(node, old)
	}
}

func (t *Tracker) noteChange(node string, old member) {
	if _, isNoted := t.before[node]; !isNoted && t.last != nil {
		t.before[node] = old
	}
}

// SetSessions stores the sessions of the WireGuard link. They replace those in the Host of a Node.
func (t *Tracker) SetSessions(s Sessions) {
	for _, keys := range []map[PublicKey]bool{t.sessions.Handshaken, s.Handshaken} {
		for key := range keys {
			if s.Handshaken[key] == t.sessions.Handshaken[key] {
				continue
			}
			for _, node := range t.byMark[markOf(key)] {
				t.noteChange(node, t.byName[node])
			}
		}
	}
	t.sessions = s
}

// Count returns the number of endpoints and of affinities.
func (t *Tracker) Count() (endpoints, affinities int) { return len(t.ring), t.affinities }

// Whole returns shared with all endpoints and affinities.
func (t *Tracker) Whole(shared ClusterFacts) ClusterFacts { return t.buildWhole(shared, nil) }

// buildWhole is Whole, but takes the nodes in replacements from there.
func (t *Tracker) buildWhole(c ClusterFacts, replacements map[string]member) ClusterFacts {
	c.Endpoints, c.Affinities = make([]Endpoint, 0, len(t.ring)), make([]Affinity, 0, t.affinities)
	for node, m := range t.byName {
		if _, isReplaced := replacements[node]; !isReplaced {
			m.addTo(&c)
		}
	}
	for _, m := range replacements {
		m.addTo(&c)
	}
	return c
}

// Successors returns the endpoints and affinities of the count nodes that follow node on the ring of names, and of
// the nodes that contend with them.
func (t *Tracker) Successors(node string, count int) (c ClusterFacts) {
	for _, name := range t.findRivals(t.successorsOf(node, count), nil) {
		t.byName[name].addTo(&c)
	}
	return c
}

// cutExcerpt returns the part of the cluster that the changes since the last plan touch, as it was then and as it is
// now. It reports false if something has changed that concerns all peers.
func (t *Tracker) cutExcerpt(shared ClusterFacts, n NodeFacts) (before, after ClusterFacts, ok bool) {
	if t.last == nil || !reflect.DeepEqual(shared, t.last.shared) || !hasSameSettings(n, t.last.node) {
		return before, after, false
	}
	// The earlier objects of a node are no longer in the index, so their stakes are looked up here.
	var marks []mark
	for _, old := range t.before {
		marks = append(marks, old.listStakes()...)
	}
	// A host route of another node can contend with any address in a block that this node uses.
	for _, a := range slices.Concat(t.byName[n.Name].affinities, t.before[n.Name].affinities) {
		marks = append(marks, cellOf(a.Key.CIDR.Addr()))
	}
	for _, held := range [][]Allocation{t.last.node.Held, n.Held} {
		for i := range held {
			marks = append(marks, markOf(singleIPPrefix(held[i].Addr)))
			if i == 0 || held[i].Block != held[i-1].Block {
				marks = append(marks, markOf(held[i].Block), cellOf(held[i].Addr))
			}
		}
	}
	before, after = shared, shared
	for _, name := range t.findRivals(slices.AppendSeq([]string{n.Name}, maps.Keys(t.before)), marks) {
		t.byName[name].addTo(&after)
		old, hasChanged := t.before[name]
		if !hasChanged {
			old = t.byName[name]
		}
		old.addTo(&before)
	}
	// Each route depends on the tunnels that this node has published.
	return before, after, before.publishedEndpoint(n.Name).Active == after.publishedEndpoint(n.Name).Active
}

// hasSameSettings reports whether two nodes differ only in what an excerpt accounts for.
func hasSameSettings(a, b NodeFacts) bool {
	for _, n := range []*NodeFacts{&a, &b} {
		n.Held, n.Host.WireGuard = nil, Sessions{}
		// Needs uses none of these, so its caller need not know them yet. hasSameFrame sees their effects.
		n.Key, n.Broken, n.Departing = PrivateKey{}, 0, nil
	}
	return reflect.DeepEqual(a, b)
}

// Needs returns the Needs of n in the whole cluster.
func (t *Tracker) Needs(shared ClusterFacts, n NodeFacts) Needs {
	if before, after, ok := t.cutExcerpt(shared, n); ok {
		old, _ := before.Needs(t.last.node)
		needs, _ := after.Needs(n)
		if reflect.DeepEqual(old, t.last.plan.needs) && reflect.DeepEqual(old, needs) {
			return needs
		}
	}
	needs, _ := t.Whole(shared).Needs(n)
	return needs
}

// Follow is [Reconciler.Follow] for the tracked cluster, and returns all that it has done. A resync plans the whole
// cluster and reads the kernel. Otherwise the State of the result may have only an excerpt's peers, senders and routes.
// All calls must pass the same r, and nobody else may write through it.
func (t *Tracker) Follow(r *Reconciler, shared ClusterFacts, n NodeFacts, resync bool) (*Desired, Outcome) {
	n.Broken, n.lostSubnet, n.Host.WireGuard = r.broken, r.findLostSubnet(n.Host), t.sessions
	var o Outcome
	if !resync && r.exact {
		if d, changes, ok := t.planChanges(shared, n); ok && r.tryWriteChanges(changes, &o) {
			t.rememberPlan(shared, n, d)
			return d, o
		}
	}
	if r.exact && t.last != nil && t.last.plan.isExcerpt {
		// The Reconciler has not kept track of the changes since the last whole plan. This is their sum.
		r.have = Plan(t.buildWhole(t.last.shared, t.before), t.last.node).State
	}
	sync := r.Update
	if resync {
		sync = r.Resync
	}
	d := r.Follow(t.Whole(shared), n, func(want State) Outcome {
		step := sync(want)
		o = Outcome{Written: append(o.Written, step.Written...), Repaired: append(o.Repaired, step.Repaired...), Failed: step.Failed}
		return step
	})
	n.Broken = r.broken
	t.rememberPlan(shared, n, d)
	return d, o
}

func (t *Tracker) rememberPlan(shared ClusterFacts, n NodeFacts, d *Desired) {
	t.last, t.before = &basis{shared: shared, node: n, plan: *d}, map[string]member{}
}

// planChanges plans the excerpt, and returns the changes for the kernel. The counts and waits of the plan are those
// of the whole cluster. It reports false if the excerpt cannot stand for the whole cluster.
func (t *Tracker) planChanges(shared ClusterFacts, n NodeFacts) (*Desired, []Change, bool) {
	before, after, ok := t.cutExcerpt(shared, n)
	if !ok || t.last.plan.isEntangled {
		return nil, nil, false
	}
	last, old, d := &t.last.plan, Plan(before, t.last.node), Plan(after, n)
	if !old.hasSameFrame(last) || !d.hasSameFrame(last) {
		return nil, nil, false
	}
	d.isExcerpt = true
	d.Reached += last.Reached - old.Reached
	d.Unreachable += last.Unreachable - old.Unreachable
	d.encryption.peers += last.encryption.peers - old.encryption.peers
	for encap := range d.RouteCounts {
		d.RouteCounts[encap] += last.RouteCounts[encap] - old.RouteCounts[encap]
	}
	for _, w := range last.waits {
		if !slices.Contains(old.waits, w) {
			d.waits = append(d.waits, w)
		}
	}
	return d, Diff(old.State, d.State), true
}

// hasSameFrame reports whether two plans agree in everything but their single peers and the node's host routes.
//
// Each part of the frame is a union or a maximum over all nodes, such as the tunnels that any node uses. If an
// excerpt had the frame of the whole cluster, the other nodes add nothing to it. They have not changed, so if the
// excerpt still has that frame, the whole cluster has it too.
func (d *Desired) hasSameFrame(other *Desired) bool {
	frameOf := func(of *Desired) Desired {
		s, e := of.State, of.Endpoint
		s.FDB, s.Neighbours, s.Peers, s.Routes = nil, nil, nil, nil
		s.Tables = slices.Clone(s.Tables)
		for i := range s.Tables {
			s.Tables[i].Senders = nil
		}
		e.HostRoutes, e.Problems = nil, nil
		return Desired{State: s, Endpoint: e, inUse: of.inUse, live: of.live, needs: of.needs, isEntangled: of.isEntangled}
	}
	return reflect.DeepEqual(frameOf(d), frameOf(other))
}

// findEntanglement reports whether the plan for one peer can depend on a peer with which it has no stake in common.
// That is so while the tunnel mode changes, while a route is split around a machine or a detour follows another
// route, and while the nodes disagree on the family of the underlay.
func (p *planner) findEntanglement() bool {
	if p.needs.Kept != 0 || len(p.alternates) > 0 || len(p.node.Departing) > 0 {
		return true
	}
	for _, of := range p.needs.Pools {
		if isRouted(of) && !slices.Contains(p.splitBlackhole(of.Spec.CIDR), of.Spec.CIDR) {
			return true
		}
	}
	isOwnIPv4 := p.Endpoint.Underlay.First().Is4()
	for i := range p.cluster.Endpoints {
		if e := &p.cluster.Endpoints[i]; e.Tunnels() != 0 && e.Underlay.First().Is4() != isOwnIPv4 {
			return true
		}
	}
	return false
}
