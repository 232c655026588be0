// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

var (
	podRange = netip.MustParsePrefix("10.64.0.0/16")
	blocks   = map[string]netip.Prefix{"a": netip.MustParsePrefix("10.64.1.0/24"), "b": netip.MustParsePrefix("10.64.2.0/24")}
	web      = End{Node: "a", Pod: "shop/web", IPs: []netip.Addr{netip.MustParseAddr("10.64.1.5")}}
	db       = End{Node: "b", Pod: "shop/db", IPs: []netip.Addr{netip.MustParseAddr("10.64.2.5")}}
)

// world is a cluster with the nodes a and b. The fields name what is wrong with it.
type world struct {
	pathFacts
	lacksRoute, lacksPodRoute string // a node
	lacksLink, dropsForwarded string // a node
	isBlocked                 bool
	largest                   int
	askErr                    error
	services                  map[netip.Addr]probe.Answer // what a connection to each ClusterIP gets
}

func newWorld() *world {
	w := &world{pathFacts: pathFacts{program: problem.KubectlPlugin, from: web, to: db, agents: map[string]agents.Agent{}, endpoints: map[string]tunnel.Endpoint{}}}
	w.topology.Pools = tunnel.Pools{{Name: "pods", Spec: pool.Spec{CIDR: podRange, BlockSize: 24, VXLANMode: pool.Always}}}
	w.cidrOfPool = map[string]netip.Prefix{"p": podRange}
	for node, cidr := range blocks {
		w.agents[node] = agents.Agent{Node: node, Namespace: "kube-system", Pod: "agent-" + node, Running: true, Ready: true}
		e := tunnel.Endpoint{
			Node: node, Underlay: tunnel.Pair{V4: netip.AddrFrom4([4]byte{192, 0, 2, cidr.Addr().As4()[2]})}, MTU: 1450,
			Active: tunnel.SetOf(tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4}),
		}
		e.Addresses[tunnel.VXLAN].V4 = cidr.Addr()
		w.endpoints[node] = e
		w.topology.Affinities = append(w.topology.Affinities, tunnel.Affinity{
			Key: datastore.AffinityKey{Owner: block.Host(node), CIDR: cidr}, Value: datastore.Affinity{State: datastore.Confirmed},
		})
	}
	return w
}

func (w *world) makeUnready(node string) {
	a := w.agents[node]
	a.Ready = false
	w.agents[node] = a
}

// reportBarrier does what an agent does when it finds a firewall against forwarded packets.
func (w *world) reportBarrier(node string) {
	e := w.endpoints[node]
	e.Report(tunnel.Problemf(tunnel.ForwardingBlocked, "a DROP in inet corp fw. Run: nft"))
	w.endpoints[node] = e
	w.makeUnready(node)
}

// ask does what "allod-agent query ping" does, on a simulated network.
func (w *world) ask(ctx context.Context, agent agents.Agent, args ...string) ([]byte, error) {
	var q probe.Question
	if err := errors.Join(w.askErr, json.Unmarshal([]byte(args[1]), &q)); err != nil {
		return nil, err
	}
	reply, err := q.Answer(ctx, wire{w, agent.Node})
	if err != nil {
		return nil, err
	}
	return json.Marshal(reply)
}

// wire is the network of one node of a world.
type wire struct {
	*world
	node string
}

func (w wire) LookUpRoute(from, to netip.Addr) (probe.Route, error) {
	isLocal := blocks[w.node].Contains(to)
	switch {
	case from.IsValid() && w.lacksLink == w.node:
		return probe.Route{}, probe.ErrNoTunnelIP
	case isLocal && w.lacksPodRoute == w.node:
		return probe.Route{}, nil
	case isLocal:
		return probe.Route{Link: "veth1", Prefix: netip.PrefixFrom(to, 32)}, nil
	case w.lacksRoute == w.node:
		return probe.Route{Link: "eth0", Gateway: netip.MustParseAddr("192.0.2.254")}, nil
	}
	return probe.Route{Link: tunnel.VXLANLink, Prefix: netip.PrefixFrom(to, 24).Masked(), IsAllods: true}, nil
}

func (w wire) Echo(_ context.Context, _, to netip.Addr, size int, _ time.Duration) (probe.Answer, error) {
	if !podRange.Contains(to) || blocks[w.node].Contains(to) {
		return probe.Echoed, nil
	}
	isForwardDropped := blocks[w.dropsForwarded].Contains(to) && to.As4()[3] != 0
	isTooLarge := w.largest != 0 && size > w.largest
	if w.isBlocked || w.lacksRoute != "" || w.lacksLink != "" || isForwardDropped || isTooLarge {
		return probe.Silent, nil
	}
	return probe.Echoed, nil
}

func (w wire) Connect(_ context.Context, to netip.AddrPort, _ time.Duration) probe.Answer {
	return w.services[to.Addr()]
}

func (wire) LookUpPathMTU(_, _ netip.Addr) int { return 0 }

func (wire) AnswersTCP(context.Context, netip.Addr, netip.Addr, time.Duration) bool { return false }

func (wire) AnswersARP(context.Context, string, tunnel.MAC, netip.Addr, time.Duration) bool {
	return false
}

func TestPing(t *testing.T) {
	neighbour := End{Node: "a", Pod: "shop/cache", IPs: []netip.Addr{netip.MustParseAddr("10.64.1.6")}}
	crashing := agents.Agent{Node: "b", Namespace: "kube-system", Pod: "agent-b", State: "Init:CrashLoopBackOff", Since: time.Unix(0, 0)}
	for name, tt := range map[string]struct {
		change func(*world)
		result v1alpha1.PathResult
		failed string // the first step that has failed
		words  []string
	}{
		"pods":               {func(*world) {}, v1alpha1.PathOK, "", []string{"1450 bytes", "10.64.2.5 answers", "inside the pod"}},
		"nodes":              {func(w *world) { w.from, w.to = End{Node: "a"}, End{Node: "b"} }, v1alpha1.PathOK, "", []string{"10.64.2.0 answers"}},
		"pod to node":        {func(w *world) { w.to = End{Node: "b"} }, v1alpha1.PathOK, "", []string{"10.64.1.5 answers"}},
		"one node":           {func(w *world) { w.to = neighbour }, v1alpha1.PathOK, "", []string{"10.64.1.6 answers", "10.64.1.5 answers", "Forwarding between them was not tested"}},
		"no tunnel":          {func(w *world) { w.topology.Pools = nil }, v1alpha1.PathOK, "", []string{"10.64.2.5 answers"}},
		"working foreign IP": {func(w *world) { w.cidrOfPool, w.topology.Pools = nil, nil }, v1alpha1.PathOK, "", []string{"in no pool"}},
		"blocked port":       {func(w *world) { w.isBlocked = true }, v1alpha1.PathTunnelBlocked, "tunnel", []string{"UDP port 4789"}},
		"small MTU":          {func(w *world) { w.largest = 1350 }, v1alpha1.PathMTUTooSmall, "full size", []string{"1350", "ALLOD_MTU=1340"}},
		"no route there":     {func(w *world) { w.lacksRoute = "a" }, v1alpha1.PathNoRoute, "route there", []string{"Node a", "10.64.2.0/24"}},
		"no route back":      {func(w *world) { w.lacksRoute = "b" }, v1alpha1.PathNoRoute, "route back", []string{"Node b", "10.64.1.0/24"}},
		"no route to a pod":  {func(w *world) { w.lacksPodRoute = "b" }, v1alpha1.PathNoRoute, "pod's route", []string{"own pod shop/db"}},
		"no agent pod":       {func(w *world) { delete(w.agents, "a") }, AgentDown, "agent", []string{"Node a", "10.64.2.0/24", "1450 bytes"}},
		"crashing agent":     {func(w *world) { w.agents["b"], w.lacksRoute = crashing, "b" }, AgentDown, "agent", []string{"Init:CrashLoopBackOff", "1970", "agent-b"}},
		"no permission":      {func(w *world) { w.askErr = errors.New("no pods/exec\x1b[2J") }, v1alpha1.PathUnknown, "", []string{"pods/exec"}},
		"no forwarding":      {func(w *world) { w.dropsForwarded = "b" }, v1alpha1.PathUnknown, "", []string{"FORWARD chain of node b"}},
		"FROM drops":         {func(w *world) { w.dropsForwarded = "a" }, v1alpha1.PathUnknown, "", []string{"FORWARD chain of node a"}},
		"barrier at FROM":    {func(w *world) { w.reportBarrier("a") }, ForwardingBlocked, "forwarding", []string{"firewall of node a", "inet corp fw"}},
		"barrier at TO":      {func(w *world) { w.reportBarrier("b") }, ForwardingBlocked, "forwarding", []string{"firewall of node b"}},
		"one node, barrier":  {func(w *world) { w.to = neighbour; w.reportBarrier("a") }, ForwardingBlocked, "forwarding", []string{"firewall of node a"}},
		"unready agent":      {func(w *world) { w.makeUnready("b") }, v1alpha1.PathUnknown, "", []string{"unknown agent running on node b", "not ready"}},
		"no link at TO":      {func(w *world) { w.lacksLink = "b"; w.makeUnready("b") }, TunnelMissing, "route back", []string{"link of node b", "agent-b"}},
		"no link at FROM":    {func(w *world) { w.lacksLink = "a" }, TunnelMissing, "route there", []string{"link of node a"}},
		"no endpoint":        {func(w *world) { clear(w.endpoints) }, v1alpha1.PathUnknown, "", []string{"TunnelEndpoint", "kubectl allod show tunnels"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			tt.change(w)
			report, err := w.ping(t.Context(), w.ask)
			if err != nil || len(report.Paths) != 1 {
				t.Fatalf("got %+v, %v", report, err)
			}
			var text strings.Builder
			report.writeText(&text, 80)
			t.Log("\n" + text.String())
			failed := ""
			for _, s := range report.Paths[0].Steps {
				if s.State == Failed && failed == "" {
					failed = s.Name
				}
			}
			if got := report.Paths[0].Result; got != tt.result || failed != tt.failed {
				t.Errorf("got %s at step %q, want %s at %q", got, failed, tt.result, tt.failed)
			}
			for _, word := range tt.words {
				if !strings.Contains(strings.Join(strings.Fields(text.String()), " "), word) {
					t.Errorf("the output lacks %q", word)
				}
			}
			for line := range strings.SplitSeq(text.String(), "\n") {
				if len(line) > 80 || strings.Contains(line, "\x1b") {
					t.Errorf("line %q is too long or steers the terminal", line)
				}
			}
		})
	}
}

func TestDefaultRouteAndForeignIP(t *testing.T) {
	foreign := func(w *world) { w.cidrOfPool, w.topology.Pools = map[string]netip.Prefix{"p": blocks["a"]}, nil }
	unrouted := func(w *world) { w.topology.Pools = nil }
	for name, tt := range map[string]struct {
		change      func(*world)
		from, to    End
		result      v1alpha1.PathResult
		want, lacks string
	}{
		"to a foreign IP":     {foreign, web, db, IPOutsidePools, "10.64.2.5 of pod shop/db is in no pool: it comes from another CNI plugin", "vxlanMode"},
		"from a foreign IP":   {foreign, db, web, IPOutsidePools, "explain pod shop/db", "vxlanMode"},
		"pool without tunnel": {unrouted, web, db, v1alpha1.PathUnknown, "vxlanMode", "no pool"},
	} {
		w := newWorld()
		w.from, w.to, w.lacksRoute = tt.from, tt.to, "a"
		tt.change(w)
		report, err := w.ping(t.Context(), w.ask)
		if err != nil {
			t.Fatal(err)
		}
		p := report.Paths[0]
		if text := p.Cause + p.Remedy; p.Result != tt.result || !strings.Contains(text, tt.want) || strings.Contains(text, tt.lacks) {
			t.Errorf("%s: %+v", name, p)
		}
		for _, s := range p.Steps {
			if s.State == OK && strings.Contains(s.Detail, "default") {
				t.Errorf("%s: the default route is ok: %+v", name, s)
			}
		}
	}
}

func TestEndsWithoutAPath(t *testing.T) {
	v6 := End{Node: "b", Pod: "shop/db", IPs: []netip.Addr{netip.MustParseAddr("fd00::5")}}
	for cause, ends := range map[string][2]End{"no tunnel": {{Node: "a"}, {Node: "b"}}, "no IP family": {web, v6}} {
		w := newWorld()
		w.from, w.to, w.endpoints = ends[0], ends[1], nil
		if _, err := w.ping(t.Context(), w.ask); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s to %s: %v, want %q", w.from, w.to, err, cause)
		}
	}
}

func TestParseReference(t *testing.T) {
	for arg, want := range map[string]reference{
		"web":          {"ctx", "web", true, true},
		"pod/web":      {"ctx", "web", true, false},
		"shop/web":     {"shop", "web", true, false},
		"pod/node/web": {"node", "web", true, false},
		"node/a.b":     {"ctx", "a.b", false, true},
	} {
		if got, err := parseReference(arg, "ctx"); got != want || err != nil {
			t.Errorf("%s: got %+v, %v", arg, got, err)
		}
	}
	for _, arg := range []string{"", "pod/", "/web", "a/b/c", "node/a/b", "Web", "../x"} {
		if got, err := parseReference(arg, "ctx"); err == nil {
			t.Errorf("%q: got %+v, want an error", arg, got)
		}
	}
}
