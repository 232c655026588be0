// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// The problems that no agent reports about its own node. Scripts may rely on these codes. Their comments are
// rows of docs/findings.md.
const (
	NetworkOff       tunnel.Reason = "NetworkOff"       // notice: The field nodeNetwork is not Enabled, so nodes set up no tunnels and no NAT.
	noTunnelledPool  tunnel.Reason = "NoTunnelledPool"  // notice: No active pool asks for a tunnel.
	nothingEncrypted tunnel.Reason = "NothingEncrypted" // problem: WireGuard is on, but there are no tunnels for it to encrypt.
	NodeMissing      tunnel.Reason = "NodeMissing"      // problem: A deleted Node still has blocks or a TunnelEndpoint.
	NodeNotReady     tunnel.Reason = "NodeNotReady"     // problem: The Node is not Ready, so its report may be out of date.
	NoEndpoint       tunnel.Reason = "NoEndpoint"       // problem: The node has no TunnelEndpoint, so other nodes cannot reach its pods.
	EndpointOutdated tunnel.Reason = "EndpointOutdated" // problem: The node's agent has not yet applied a change of the pools or settings.
)

const seeAgent = "check that allod-agent runs on the node, and read its log"

// TunnelFacts are the input of "show tunnels".
type TunnelFacts struct {
	tunnel.ClusterFacts
	nodes   []ownerlookup.NodeSummary
	unknown string // why the Nodes were not read; "" if they were
}

// View has the facts by node name, and the decisions of package tunnel on them (INV-13).
type View struct {
	TunnelFacts
	pools              tunnel.Pools
	node               map[string]ownerlookup.NodeSummary
	endpoint           map[string]tunnel.Endpoint
	blocks             map[string][]netip.Prefix
	refused            map[string]tunnel.Problem
	family             pool.Family // of the underlay of most peers
	wanted             tunnel.Set  // by the pools and the setting wireguard
	active             tunnel.Set  // on at least one node
	isChangeIncomplete bool        // a node lacks a wanted tunnel, so other nodes may need an old one
	// IsRunning is true if the agents keep the network between the nodes up.
	IsRunning bool
}

// View indexes the facts by node, and works out which tunnels the cluster should have.
func (f TunnelFacts) View() View {
	needs, _ := f.Needs(tunnel.NodeFacts{}) // the endpoints report the problems
	f.Config.WireGuard = cmp.Or(f.Config.WireGuard, needs.WireGuard)
	pools := needs.Pools
	peers, refused := tunnel.Peers(f.Endpoints)
	v := View{
		TunnelFacts: f, pools: pools, node: map[string]ownerlookup.NodeSummary{}, endpoint: map[string]tunnel.Endpoint{},
		refused: refused, family: pool.V4, wanted: needs.Wanted,
	}
	// Without the setting, the agents keep up a network that they have built before.
	isKeptUp := f.Config.NodeNetwork != datastore.NetworkDisabled && len(f.Endpoints) > 0
	v.IsRunning = f.Config.NodeNetwork == datastore.NetworkEnabled || isKeptUp
	if v.IsRunning {
		v.blocks = pools.BlocksByNode(f.Affinities)
	}
	for _, n := range f.nodes {
		v.node[n.Name] = n
	}
	for _, e := range f.Endpoints {
		v.endpoint[e.Node] = e
		v.active |= e.Active
		if v.wanted&^e.Active != 0 {
			v.isChangeIncomplete = true
		}
	}
	byFamily := map[pool.Family]int{}
	for _, e := range peers {
		byFamily[pool.FamilyOf(e.Underlay.First())]++
	}
	if byFamily[pool.V6] > byFamily[pool.V4] {
		v.family = pool.V6
	}
	return v
}

// List returns a row for each name that has a Node, an endpoint or a tunnelled block. A problem that
// several nodes have is listed once.
func (f TunnelFacts) List() List {
	v := f.View()
	l := List{WireGuard: cmp.Or(v.Config.WireGuard, datastore.WireGuardDisabled), Tunnels: []Row{}, Problems: v.clusterProblems(), Unknown: f.unknown}
	names := slices.Concat(slices.Collect(maps.Keys(v.node)), slices.Collect(maps.Keys(v.endpoint)), slices.Collect(maps.Keys(v.blocks)))
	slices.Sort(names)
	type key struct {
		code    tunnel.Reason
		message problem.Text
	}
	listed := map[key]int{} // index in l.Problems
	for _, name := range slices.Compact(names) {
		problems := v.nodeProblems(name)
		l.Tunnels = append(l.Tunnels, v.newRow(name, problems))
		for _, p := range problems {
			i, ok := listed[key{p.Code, p.Message}]
			if !ok {
				i = len(l.Problems)
				l.Problems = append(l.Problems, p)
				listed[key{p.Code, p.Message}] = i
			}
			l.Problems[i].Nodes = append(l.Problems[i].Nodes, name)
		}
	}
	return l
}

func newProblem(code tunnel.Reason, fault bool, message problem.Text) Problem {
	p := Problem{Code: code, Severity: audit.SeverityNotice, Message: message}
	if fault {
		p.Severity = audit.SeverityProblem
	}
	return p
}

// fromReported returns a problem that package tunnel has worded.
func fromReported(p tunnel.Problem) Problem {
	return newProblem(p.Reason, p.IsFault(), problem.Plain(p.Message))
}

func (v View) newRow(name string, problems []Problem) Row {
	e := v.endpoint[name]
	r := Row{
		Node: name, Networks: toStrings(e.Networks), Addresses: toStrings(e.TunnelAddresses()), PublicKey: e.PublicKey.String(),
		Tunnels: toStrings(slices.Collect(e.Active.All)), StandbyTunnels: toStrings(slices.Collect(e.Standby.All)),
		MTU: e.MTU, Blocks: toStrings(v.blocks[name]), HostRoutes: []string{}, State: "Off",
	}
	if a := e.Underlay.First(); a.IsValid() {
		r.Underlay = a.String()
	}
	for _, route := range e.HostRoutes {
		r.HostRoutes = append(r.HostRoutes, route.Addr.String())
	}
	if e.MAC != (tunnel.MAC{}) {
		r.MAC = e.MAC.String()
	}
	if e.Tunnels() != 0 {
		r.State = "Ready"
	}
	if i := slices.IndexFunc(problems, func(p Problem) bool { return p.Severity == audit.SeverityProblem }); i >= 0 {
		r.State = string(problems[i].Code)
	}
	return r
}

// toStrings never returns nil, so that JSON has a list.
func toStrings[T fmt.Stringer](values []T) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = v.String()
	}
	return out
}

// clusterProblems returns the first reason why the whole cluster gets no tunnels or no new ones, and a second
// problem if WireGuard is idle as a result. The list is never nil.
func (v View) clusterProblems() []Problem {
	enable := problem.Textf(`; if Allod is to connect the nodes, run "%s"`, problem.OwnCommand("configure --node-network Enabled"))
	const fault, notice = true, false
	var p Problem
	switch err := v.Config.Validate(); {
	case err != nil:
		p = newProblem(tunnel.Reason(audit.ConfigurationFaulty), fault, problem.Textf(`%s; correct it with "%s"`, output.OneLine(err), problem.OwnCommand("configure")))
	case v.Config.NodeNetwork == datastore.NetworkDisabled:
		p = newProblem(NetworkOff, notice, problem.Textf("nodeNetwork is Disabled, so the nodes get no tunnel and no NAT%s", enable))
	case v.Config.NodeNetwork == "": // a fault only if the nodes have tunnels from before
		p = newProblem(NetworkOff, v.IsRunning, problem.Textf("nodeNetwork is not set, so no node sets up a tunnel or NAT%s", enable))
	case v.wanted == 0:
		p = newProblem(noTunnelledPool, notice, problem.Textf(`no pool gets a tunnel; a pool of the pod network needs vxlanMode or ipipMode, and must be active: "%s" says why a pool is not active`, problem.OwnCommand("check")))
	default:
		return []Problem{}
	}
	if why := v.whyWireGuardIsIdle(); !why.IsZero() {
		return []Problem{p, newProblem(nothingEncrypted, fault, why)}
	}
	return []Problem{p}
}

// nodeProblems returns the problems of one node. A cause comes before its effects.
func (v View) nodeProblems(name string) (problems []Problem) {
	add := func(r tunnel.Reason, format string, args ...any) {
		problems = append(problems, newProblem(r, tunnel.Problem{Reason: r}.IsFault(), problem.Textf(format, args...)))
	}
	n, exists := v.node[name]
	e, hasEndpoint := v.endpoint[name]
	isNodeGone := !exists && v.unknown == ""
	needsEndpoint := v.IsRunning && v.wanted != 0
	switch {
	case !hasEndpoint && !needsEndpoint:
		return nil
	case isNodeGone && !hasEndpoint:
		add(NodeMissing, `the Node does not exist, so no route leads to its blocks; the collector releases them, and "%s" says whether a collector runs`, problem.OwnCommand("check"))
		return problems
	case isNodeGone:
		add(NodeMissing, `the Node does not exist, and other nodes still use its TunnelEndpoint; if neither Kubernetes nor the collector removes the endpoint, run "kubectl delete tunnelendpoints.ipam.allod.io %s"`, name)
	case exists && n.Is != owner.Present:
		add(NodeNotReady, `the Node is not Ready, so its pods may not answer and its report may be old; "kubectl describe node %s" says why`, name)
	}
	if !hasEndpoint {
		for _, p := range v.pools {
			if why := tunnel.Refusal(p, n.Occupied()); why != "" {
				add(tunnel.NodeInPool, "%s", why)
			}
		}
		add(NoEndpoint, "the node has no TunnelEndpoint, so other nodes do not reach its pods; %s", seeAgent)
		return problems
	}
	if why := v.whyOutdated(e); why != "" {
		add(EndpointOutdated, "%s. That is normal for some seconds after a change; if it lasts, %s", why, seeAgent)
	}
	// Add why the other nodes cannot use this endpoint, unless its agent has reported that already.
	if p, ok := v.refused[name]; ok && !slices.Contains(e.Problems, p) {
		problems = append(problems, fromReported(p))
	} else if f := pool.FamilyOf(e.Underlay.First()); e.Tunnels() != 0 && f != v.family {
		if p := tunnel.UnderlayFamilyProblem(f, v.family); !slices.Contains(e.Problems, p) {
			problems = append(problems, fromReported(p))
		}
	}
	for _, p := range e.Problems {
		problems = append(problems, fromReported(p))
	}
	return problems
}

// RoutedTo returns the node that gets the packets for an address through the tunnels, or "".
func (v View) RoutedTo(at snapshot.Place) string {
	if !v.IsRunning || at.AddressSpace != "" {
		return ""
	}
	return v.pools.NodeOf(at.Addr, v.Affinities, v.Endpoints)
}
