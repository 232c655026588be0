// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// List is the document of "show tunnels" in JSON and YAML.
type List struct {
	// WireGuard is the setting of the configuration, or else the one that the nodes have kept.
	WireGuard datastore.WireGuardMode `json:"wireguard"`
	Tunnels   []Row                   `json:"tunnels"`
	Problems  []Problem               `json:"problems"`
	// Unknown says why the Node objects were not compared with the endpoints.
	Unknown string `json:"unknown,omitempty"`
	// Paths are the results of the probes of all running agents. ProbesUnknown says why they could not be read.
	Paths         []Path `json:"paths,omitempty"`
	ProbesUnknown string `json:"probesUnknown,omitempty"`
}

// Row is a node in the output of "show tunnels".
type Row struct {
	Node string `json:"node"`
	// Underlay is the address to which other nodes send the tunnel's packets.
	Underlay string `json:"underlay,omitempty"`
	// Networks, Tunnels and StandbyTunnels are described at v1alpha1.TunnelEndpointSpec.
	Networks       []string `json:"networks"`
	Tunnels        []string `json:"tunnels"`
	StandbyTunnels []string `json:"standbyTunnels"`
	Addresses      []string `json:"addresses"`
	MAC            string   `json:"mac,omitempty"`
	PublicKey      string   `json:"publicKey,omitempty"`
	MTU            int      `json:"mtu,omitempty"`
	Blocks         []string `json:"blocks"`
	HostRoutes     []string `json:"hostRoutes"`
	// State is Ready, Off for a node that needs no tunnel, or the code of the node's first problem.
	State string `json:"state"`
	// AgentNotRunning is the state of the agent's pod, or "no pod", if the node needs an agent and none is running.
	AgentNotRunning string `json:"agentNotRunning,omitempty"`
}

// Problem is a problem or a notice in the output of "show tunnels".
type Problem struct {
	Code     tunnel.Reason  `json:"code"`
	Severity audit.Severity `json:"severity"`
	// Nodes all have this problem. Without nodes the problem is the cluster's.
	Nodes   []string     `json:"nodes,omitempty"`
	Message problem.Text `json:"message"`
}

// Read adds the endpoints, Services and Nodes of the cluster to s. It reads the Nodes last, so the Node of an
// endpoint or a block is missing only if it was deleted (case D1).
func Read(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, p *output.Progress) (TunnelFacts, error) {
	f := factsOf(s)
	var err error
	if f.Endpoints, err = c.ListEndpoints(ctx, func(n int) { p.Count("reading tunnel endpoints: %d", n) }); err != nil {
		return f, c.Diagnose(err)
	}
	if f.Services, err = c.ServiceAddresses(ctx); err != nil {
		return f, err
	}
	f.nodes, err = ownerlookup.ListNodes(ctx, c.Config, func(n int) { p.Count("reading nodes: %d", n) })
	if store.IsForbidden(err) {
		f.unknown, err = err.Error(), nil
	}
	return f, c.Diagnose(err)
}

// NewFacts is like [Read] for a caller that has read the objects.
func NewFacts(s snapshot.Snapshot, endpoints []tunnel.Endpoint, services []pool.Occupied, o owners.Lookup) TunnelFacts {
	f := factsOf(s)
	f.Endpoints, f.Services, f.nodes, f.unknown = endpoints, services, o.ListedNodes(), o.Unknown
	return f
}

func factsOf(s snapshot.Snapshot) TunnelFacts {
	f := TunnelFacts{ClusterFacts: tunnel.ClusterFacts{Config: s.Settings(), Pools: s.Pools}}
	for _, a := range s.Affinities {
		f.Affinities = append(f.Affinities, tunnel.Affinity{Key: a.Key, Value: a.Affinity})
	}
	return f
}

// OfNode returns the row of one node, with the node's and the cluster's problems, and the paths from and to it.
func (l List) OfNode(node string) List {
	l.Tunnels = slices.DeleteFunc(l.Tunnels, func(r Row) bool { return r.Node != node })
	l.Problems = slices.DeleteFunc(l.Problems, func(p Problem) bool { return p.Nodes != nil && !slices.Contains(p.Nodes, node) })
	l.Paths = slices.DeleteFunc(l.Paths, func(p Path) bool { return p.From != node && p.Peer != node })
	for i, p := range l.Problems {
		if p.Nodes != nil {
			l.Problems[i].Nodes = []string{node}
		}
	}
	return l
}

// Grid returns the table of the nodes. A wide table has more columns.
func (l List) Grid(isWide bool) output.Grid {
	var rows [][]string
	states := l.tableStates()
	for _, r := range l.Tunnels {
		mtu := ""
		if r.MTU != 0 {
			mtu = strconv.Itoa(r.MTU)
		}
		tunnels := slices.Clone(r.Tunnels)
		for _, name := range r.StandbyTunnels {
			tunnels = append(tunnels, name+"(standby)")
		}
		row := []string{
			r.Node, r.Underlay, strings.Join(tunnels, ","), strings.Join(r.Addresses, ","),
			mtu, strconv.Itoa(len(r.Blocks)), strconv.Itoa(len(r.HostRoutes)), states[r.Node],
		}
		if isWide {
			row = append(row, strings.Join(r.Networks, ","), r.MAC, r.PublicKey)
		}
		rows = append(rows, row)
	}
	header := "NODE UNDERLAY TUNNELS TUNNEL_ADDRESSES MTU BLOCKS HOST_ROUTES STATE"
	if isWide {
		header += " NETWORKS MAC PUBLIC_KEY"
	}
	g := output.NewGrid(header, rows)
	g.Columns[7].ColorOf = colorOfState
	return g
}

func colorOfState(state string) output.Color {
	switch state {
	case "Ready":
		return output.Green
	case "Off":
		return ""
	}
	return output.Red
}

// Footer returns the text below the table: the WireGuard mode, the results of the probes, the problems, and
// more of them that the JSON lacks.
func (l List) Footer(program problem.Program, more ...Problem) string {
	w := new(strings.Builder)
	fmt.Fprintf(w, "\nwireguard: %s\n", plaintext.Line(string(l.WireGuard)))
	fmt.Fprintf(w, "probes: %s\n", plaintext.Line(l.summarizeProbes()))
	for _, p := range slices.Concat(l.Problems, more) {
		p.write(w, program)
	}
	if l.Unknown != "" {
		fmt.Fprintf(w, "\nThe Node objects were not compared: %s.\n", plaintext.Line(l.Unknown))
	}
	return w.String()
}

// write prints p as plain text, because any node may have written its parts.
func (p Problem) write(w io.Writer, program problem.Program) {
	fmt.Fprintf(w, "\n%s %s: %s\n  %s\n", p.Severity, plaintext.Line(string(p.Code)), plaintext.Line(p.describeNodes()), plaintext.Line(p.Message.For(program)))
}

func (p Problem) describeNodes() string {
	switch len(p.Nodes) {
	case 0:
		return "the cluster"
	case 1:
		return "node " + p.Nodes[0]
	}
	return "nodes " + plaintext.FirstFew(p.Nodes)
}
