// SPDX-License-Identifier: Apache-2.0

//go:build integration

package monitoring

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// cluster is a recording of two nodes. Each has a node agent and a replica of the collector.
type cluster struct {
	*recording
	t         *testing.T
	a, b      *simAgent
	gc, other *simCollector // other stands by
}

func newCluster(t *testing.T, rules string) *cluster {
	t.Helper()
	c := &cluster{recording: newRecording(rules), t: t}
	c.a, c.b = c.agent("a", "agent-1", true), c.agent("b", "agent-2", true)
	c.gc, c.other = c.collector("a", "gc-1"), c.collector("b", "gc-2")
	c.gc.leads = true
	c.gc.pools = []gc.PoolUse{poolOf("v4", 100)}
	c.gc.nodes = []gc.NodeUse{{Pool: "v4", Node: "a", Blocks: 2, InUse: 80}, {Pool: "v4", Node: "b", Blocks: 2, InUse: 70}}
	return c
}

func (c *cluster) pass(d time.Duration) { c.recording.pass(c.t, d) }

// takeOver ends the working collector. The other one takes over a minute later, and knows only the
// data of the API server.
func (c *cluster) takeOver() {
	delete(c.targets, c.gc.node+":12465")
	c.pass(time.Minute)
	c.other.leads, c.other.pools, c.other.nodes = true, c.gc.pools, c.gc.nodes
	c.gc, c.other = c.other, c.collector(c.gc.node, "gc-3")
}

// roll replaces the agent of node a. For a minute the node has no agent.
func (c *cluster) roll() {
	was := c.a
	delete(c.targets, "a:12464")
	c.pass(time.Minute)
	c.a = c.agent("a", "agent-3", true)
	c.a.queue, c.a.conflicts, c.a.adds, c.a.expires = was.queue, was.conflicts, was.adds, was.expires
	c.a.plan = was.plan
}

// loseRoutes makes the agent of node a repair routes, once in ten minutes.
func (c *cluster) loseRoutes(routes, times int) {
	for range times {
		c.pass(5 * time.Minute)
		c.a.repairs = routes
		c.pass(time.Minute)
		c.a.repairs = 0
		c.pass(4 * time.Minute)
	}
}

// alertCases have events on a cluster, the alerts that fire at the end, and the alerts that fired
// and ended before.
var alertCases = []struct {
	name         string
	do           func(c *cluster)
	fires, ended []string
}{
	{name: "a fresh installation: no pool, and nobody wants a token of direct mode", do: func(c *cluster) {
		c.agent("a", "agent-1", false)
		c.agent("b", "agent-2", false)
		c.gc.pools, c.gc.nodes = nil, nil
		c.pass(90 * time.Minute)
	}},
	{name: "a busy cluster: leaks come and go, processes restart, a node is deleted with its pods", do: func(c *cluster) {
		leaks := func() []time.Duration { return []time.Duration{time.Second, 10 * time.Minute, 16 * time.Minute} }
		c.gc.leaks, c.gc.nodes[0].Candidates, c.gc.nodes[1].Candidates = leaks, 40, 40
		c.a.adds[Unavailable], c.b.adds[Exhausted] = 1, 1
		c.pass(2 * time.Minute)
		c.b.adds[Exhausted] = 0
		c.pass(20 * time.Minute)
		c.a.expires = time.Unix(0, 0) // not read yet
		c.roll()
		c.pass(2 * time.Minute)
		c.a.expires = c.now.Add(10 * time.Hour)
		c.takeOver()
		c.gc.leaks = leaks
		c.gc.nodes = append(c.gc.nodes, gc.NodeUse{Pool: "v4", Node: "c", Blocks: 2, InUse: 110})
		c.pass(20 * time.Minute)
		for range 110 {
			c.gc.Reclaimed(gc.Leak{Pool: "v4", Slot: block.Slot{Active: block.Owner{Node: "c"}}})
		}
		c.pass(time.Minute)
		c.gc.nodes = c.gc.nodes[:2]
		c.pass(40 * time.Minute)
	}},
	{name: "a pool is exhausted, and another collector takes over", do: func(c *cluster) {
		c.pass(10 * time.Minute)
		c.gc.pools = []gc.PoolUse{poolOf("v4", 0), poolOf("v6", 100)}
		c.pass(8 * time.Minute)
		c.takeOver()
		c.pass(10 * time.Minute)
	}, fires: []string{"AllodPoolExhausted"}},
	{name: "a pool is nearly exhausted: now and then no address is left", do: func(c *cluster) {
		for i := range 15 {
			c.gc.pools = []gc.PoolUse{poolOf("v4", int64(3-3*(i%2)))}
			c.pass(2 * time.Minute)
		}
		c.takeOver()
		c.pass(5 * time.Minute)
	}, fires: []string{"AllodPoolAlmostExhausted"}},
	{name: "one range of a pool is full, and another collector takes over", do: func(c *cluster) {
		single := pool.UsageOf(netip.MustParsePrefix("10.0.0.1/32"), pool.Unassignable{}, []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil)
		c.gc.pools[0].Ranges = []gc.RangeUse{
			{Range: pool.AddressRange{Name: "full"}, Usage: poolOf("", 0).Usage},
			{Range: pool.AddressRange{Name: "roomy"}, Usage: poolOf("", 100).Usage},
			{Range: pool.AddressRange{Name: "single"}, Usage: single},
		}
		c.pass(8 * time.Minute)
		c.takeOver()
		c.pass(5 * time.Minute)
	}, fires: []string{"AllodRangeAlmostExhausted"}},
	{name: "one edit waits during an upgrade, and another one for good while the collector changes", do: func(c *cluster) {
		c.gc.pools = []gc.PoolUse{poolOf("v4", 100), poolOf("v6", 100)}
		c.gc.pools[0].Pool.Edit, c.gc.pools[1].Pool.Edit = &pool.Edit{}, &pool.Edit{}
		c.pass(20 * time.Minute)
		c.gc.pools[0].Pool.Edit = nil
		c.takeOver()
		c.pass(15 * time.Minute)
	}, fires: []string{"AllodPoolEditPending"}},
	{name: "pods need an address of a pool that has none", do: func(c *cluster) {
		c.a.adds[Exhausted] = 2
		c.pass(10 * time.Minute)
		c.roll()
		c.pass(10 * time.Minute)
	}, fires: []string{"AllodPodsWaitForAddresses"}},
	{name: "a Service waits for a cooldown, and another one for good while the collector changes", do: func(c *cluster) {
		lasting := map[string]int{"Assigned": 4, "Terminating": 1, "NoPool": 1}
		c.gc.Services(map[string]int{"Assigned": 3, "AddressCooling": 1, "NoPool": 1})
		c.pass(2 * time.Minute)
		c.gc.Services(lasting)
		c.pass(10 * time.Minute)
		c.takeOver()
		c.gc.Services(lasting)
		c.pass(10 * time.Minute)
	}, fires: []string{"AllodServicesWaitForAddresses"}},
	{name: "the agent of one node lacks a right", do: func(c *cluster) {
		c.a.adds = map[Result]int{Unavailable: 3}
		c.pass(20 * time.Minute)
	}, fires: []string{"AllodPodsWaitForAddresses"}},
	{name: "the API server is slow", do: func(c *cluster) {
		c.a.took = 8 * time.Second
		c.pass(25 * time.Minute)
	}, fires: []string{"AllodPodsStartSlowly"}},
	{name: "no collector is installed", do: func(c *cluster) {
		delete(c.targets, "a:12465")
		delete(c.targets, "b:12465")
		c.pass(15 * time.Minute)
	}, fires: []string{"AllodNobodyCollects"}},
	{name: "no replica gets the lease any more", do: func(c *cluster) {
		c.pass(30 * time.Minute)
		c.gc.leads = false
		c.pass(30 * time.Minute)
	}, fires: []string{"AllodNobodyCollects"}},
	{name: "the collector cannot read the blocks", do: func(c *cluster) {
		c.gc.idle = true
		c.pass(30 * time.Minute)
	}, fires: []string{"AllodCollectorStuck"}},
	{name: "each collector ends before it has looked at anything", do: func(c *cluster) {
		for range 10 {
			c.gc = c.collector("a", "gc-1")
			c.gc.leads, c.gc.idle = true, true
			c.pass(2 * time.Minute)
			delete(c.targets, "a:12465")
			c.pass(2 * time.Minute)
		}
	}, fires: []string{"AllodCollectorStuck"}},
	{name: "the collector may not watch pods", do: func(c *cluster) {
		c.gc.failed = 1
		c.pass(20 * time.Minute)
		c.takeOver()
		c.gc.failed = 1
		c.pass(20 * time.Minute)
	}, fires: []string{"AllodCollectorFails"}},
	{name: "one address is not released, whoever collects", do: func(c *cluster) {
		for range 2 {
			since := c.now
			c.gc.leaks = func() []time.Duration { return []time.Duration{c.now.Sub(since)} }
			c.pass(time.Hour)
			c.takeOver()
		}
		since := c.now
		c.gc.leaks = func() []time.Duration { return []time.Duration{c.now.Sub(since)} }
		c.pass(time.Hour)
	}, fires: []string{"AllodLeaksStay"}, ended: []string{"AllodLeaksStay"}}, // the new collector counts the time from its own start
	{name: "pods of a node end without a DEL", do: func(c *cluster) {
		for range 70 {
			c.gc.Reclaimed(gc.Leak{Pool: "v4", Slot: block.Slot{Active: block.Owner{Node: "a"}}})
			c.pass(time.Minute)
		}
	}, fires: []string{"AllodNodeLeaks"}},
	{name: "a release was given up, and the agent is replaced", do: func(c *cluster) {
		c.a.queue.DeadLetters = 1
		c.pass(12 * time.Minute)
		c.roll()
		c.pass(12 * time.Minute)
	}, fires: []string{"AllodReleasesGivenUp"}},
	{name: "releases wait, and the agent is replaced", do: func(c *cluster) {
		c.a.queue = DelQueue{Length: 1, Oldest: 15 * time.Minute}
		c.pass(7 * time.Minute)
		c.roll()
		c.pass(7 * time.Minute)
	}, fires: []string{"AllodReleasesWait"}},
	{name: "an agent finds a conflict when it starts, and ends soon, again and again", do: func(c *cluster) {
		c.a.conflicts = 1
		for range 4 {
			c.pass(time.Minute)
			c.roll()
		}
		c.pass(time.Hour)
	}, fires: []string{"AllodAddressConflict"}},
	{name: "the pod of a conflict was deleted", do: func(c *cluster) {
		c.a.conflicts = 1
		c.pass(3 * time.Minute)
		c.a.conflicts = 0
		c.pass(10 * time.Minute)
	}, ended: []string{"AllodAddressConflict"}},
	{name: "direct mode never got a token", do: func(c *cluster) {
		c.a.expires = time.Unix(0, 0)
		c.pass(10 * time.Minute)
		c.roll()
		c.pass(10 * time.Minute)
	}, fires: []string{"AllodDirectModeCredential"}},
	{name: "the token of direct mode is not renewed", do: func(c *cluster) {
		c.a.expires = c.now.Add(30 * time.Minute)
		c.pass(25 * time.Minute)
	}, fires: []string{"AllodDirectModeCredential"}},
	{name: "a node joins, its first passes fail, and its firewall runs", do: func(c *cluster) {
		c.a.plan.Unreachable = 1
		c.b.plan.Endpoint.Problems = []tunnel.Problem{{Reason: tunnel.KernelFeatureMissing}, {Reason: tunnel.NoTunnelAddress}}
		c.pass(3 * time.Minute)
		c.a.plan = tunnel.Desired{Reached: 1}
		c.b.plan.Endpoint.Problems = []tunnel.Problem{{Reason: tunnel.HostFirewall}}
		c.pass(30 * time.Minute)
	}},
	{name: "no node reaches a third one", do: func(c *cluster) {
		c.a.plan.Unreachable, c.b.plan.Unreachable = 1, 1
		c.pass(20 * time.Minute)
	}, fires: []string{"AllodNodesUnreachable"}},
	{name: "a node gets clear text while it boots", do: func(c *cluster) {
		c.a.plan.Endpoint.Problems = []tunnel.Problem{{Reason: tunnel.NotEncrypted}}
		c.pass(5 * time.Minute)
		c.a.plan.Endpoint.Problems = nil
		c.pass(20 * time.Minute)
	}},
	{name: "a third node gets clear text, and an agent is replaced", do: func(c *cluster) {
		c.a.plan.Endpoint.Problems = []tunnel.Problem{{Reason: tunnel.NotEncrypted}}
		c.pass(12 * time.Minute)
		c.roll()
		c.pass(12 * time.Minute)
	}, fires: []string{"AllodTrafficNotEncrypted"}},
	{name: "a kernel lacks VXLAN, and the agent is replaced (case T59)", do: func(c *cluster) {
		c.a.plan.Endpoint.Problems = []tunnel.Problem{{Reason: tunnel.KernelFeatureMissing}}
		c.pass(12 * time.Minute)
		c.roll()
		c.pass(12 * time.Minute)
	}, fires: []string{"AllodKernelFeatureMissing"}},
	{name: "a node has no tunnel address, and the agent is replaced", do: func(c *cluster) {
		c.a.plan.Endpoint.Problems = []tunnel.Problem{{Reason: tunnel.NoTunnelAddress}}
		c.pass(10 * time.Minute)
		c.roll()
		c.pass(10 * time.Minute)
	}, fires: []string{"AllodNodeNetworkProblem"}},
	{name: "the network of a node restarts twice, and loses 5,000 routes", do: func(c *cluster) {
		c.loseRoutes(5000, 2)
		c.pass(time.Hour)
	}},
	{name: "a program removes a route every ten minutes (case T61)", do: func(c *cluster) {
		c.loseRoutes(1, 3)
		c.roll()
		c.loseRoutes(1, 3)
	}, fires: []string{"AllodNodeNetworkDrifts"}},
	{name: "a pool loses five addresses an hour, and another collector takes over", do: func(c *cluster) {
		for left := int64(100); left > 65; left-- {
			c.gc.pools = []gc.PoolUse{poolOf("v4", left), poolOf("steady", 60), poolOf("roomy", 140+left)}
			c.pass(12 * time.Minute)
		}
		c.takeOver()
		c.pass(5 * time.Minute)
	}, fires: []string{"AllodPoolFillingUp"}},
	{name: "a new cluster fills most of its pool at once", do: func(c *cluster) {
		for _, left := range []int64{250, 150, 60, 60} {
			c.gc.pools = []gc.PoolUse{poolOf("v4", left)}
			c.pass(30 * time.Minute)
		}
	}},
	{name: "a node lacks a CNI plugin, and the agent is replaced", do: func(c *cluster) {
		c.a.failedConditions.WithLabelValues("CNIConfigured").Set(1)
		c.pass(7 * time.Minute)
		c.roll()
		c.a.failedConditions.WithLabelValues("CNIConfigured").Set(1)
		c.pass(7 * time.Minute)
	}, fires: []string{"AllodNodeConditionFailed"}},
	{name: "all checks of a machine fail", do: func(c *cluster) {
		for _, name := range catalog.ListConditions() {
			c.a.failedConditions.WithLabelValues(name).Set(1)
		}
		c.pass(10 * time.Minute)
	}, fires: slices.Repeat([]string{"AllodNodeConditionFailed"}, len(catalog.ListConditions())-1)}, // not for the clock
	{name: "a path is broken in each way", do: func(c *cluster) {
		c.a.failedConditions.WithLabelValues("PeersReachable").Set(1)
		for _, result := range []string{"TunnelBlocked", "MTUTooSmall", "NoRoute"} {
			c.a.paths.WithLabelValues(result).Set(1)
		}
		c.pass(10 * time.Minute)
	}, fires: slices.Repeat([]string{"AllodPeerPathBroken"}, 3)},
	{name: "a blocked tunnel was repaired a minute ago", do: func(c *cluster) {
		c.a.paths.WithLabelValues("TunnelBlocked").Set(1)
		c.pass(4 * time.Minute)
		c.a.paths.WithLabelValues("TunnelBlocked").Set(0)
		c.pass(2 * time.Minute)
	}, ended: []string{"AllodPeerPathBroken"}},
	{name: "a route is missing for a minute, a peer is down, and a firewall drops probes", do: func(c *cluster) {
		c.a.paths.WithLabelValues("Unreachable").Set(1)
		c.a.paths.WithLabelValues("Unknown").Set(1)
		c.a.paths.WithLabelValues("NoRoute").Set(1)
		c.pass(time.Minute)
		c.a.paths.WithLabelValues("NoRoute").Set(0)
		c.pass(10 * time.Minute)
	}},
	{name: "policies are not enforced, and another collector takes over", do: func(c *cluster) {
		c.gc.unenforced.Set(2)
		c.pass(7 * time.Minute)
		c.takeOver()
		c.gc.unenforced.Set(2)
		c.pass(5 * time.Minute)
	}, fires: []string{"AllodNetworkPoliciesNotEnforced"}},
	{name: "the enforcer is installed five minutes after the first policy", do: func(c *cluster) {
		c.gc.unenforced.Set(2)
		c.pass(5 * time.Minute)
		c.gc.unenforced.Set(0)
		c.pass(15 * time.Minute)
	}},
	{name: "Calico exports leaks under the same names", do: func(c *cluster) {
		calico := c.collector("c", "calico-kube-controllers")
		calico.leads, calico.pools, calico.nodes = true, c.gc.pools, c.gc.nodes
		other := c.targets["c:12465"]
		other.job = "calico-kube-controllers-metrics"
		c.targets["c:12465"] = other
		for range 40 {
			calico.Reclaimed(gc.Leak{Pool: "v4", Slot: block.Slot{Active: block.Owner{Node: "a"}}})
			c.pass(time.Minute)
		}
	}},
}

// Each alert of manifests/monitoring fires when it should and at no other time. The rules run in
// the engine of Prometheus, on the metrics of the programs.
func TestAlerts(t *testing.T) {
	text, err := os.ReadFile("../../manifests/monitoring/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var manifest struct {
		Spec struct {
			Groups []struct {
				Name  string           `json:"name"`
				Rules []map[string]any `json:"rules"`
			} `json:"groups"`
		}
	}
	if err := yaml.Unmarshal(text, &manifest); err != nil {
		t.Fatal(err)
	}
	rules, err := yaml.Marshal(manifest.Spec)
	if err != nil {
		t.Fatal(err)
	}
	program, never := promrules(t), map[string]bool{}
	for _, g := range manifest.Spec.Groups {
		for _, r := range g.Rules {
			never[r["alert"].(string)] = true
		}
	}
	for _, tt := range alertCases {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, string(rules))
			tt.do(c)
			var fires, ended []string
			for _, a := range c.alerts(t, program) {
				delete(never, a.Name)
				isAboutNode := a.Labels["instance"] != "" || a.Labels["node"] != ""
				if isAboutNode && !strings.Contains(strings.ToLower(a.Annotations["summary"]), "node a ") {
					t.Errorf("%s does not name its node: %s", a.Name, a.Annotations["summary"])
				}
				if c.now.Unix()-a.To < int64(scrapeEvery/time.Second) {
					fires = append(fires, a.Name)
				} else {
					ended = append(ended, a.Name)
				}
				t.Logf("%s %v from minute %d to %d: %s", a.Name, a.Labels, (a.From-begin.Unix())/60, (a.To-begin.Unix())/60, a.Annotations["summary"])
			}
			if d := cmp.Diff([][]string{tt.fires, tt.ended}, [][]string{fires, slices.Compact(ended)}); d != "" {
				t.Errorf("alerts that fire, and that have ended (-want +got):\n%s", d)
			}
		})
	}
	for name := range never {
		t.Errorf("no case has %s fire", name)
	}
}

// Each query of the dashboard returns data on a cluster in use.
func TestDashboard(t *testing.T) {
	text, err := os.ReadFile("../../manifests/monitoring/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	type rule struct {
		Alert string `json:"alert"`
		Expr  string `json:"expr"`
	}
	var queries []rule
	silent := map[string]bool{}
	for _, p := range dashboard.Panels {
		for i, target := range p.Targets {
			q := rule{fmt.Sprintf("%s, query %d", p.Title, i+1), strings.NewReplacer("$ippool", ".*", "$job", "kube-system/allod", "$node", "a", "$__rate_interval", "5m").Replace(target.Expr)}
			queries, silent[q.Alert] = append(queries, q), true
		}
	}
	rules, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": queries}}})
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, string(rules))
	c.gc.Services(map[string]int{"Assigned": 1})
	c.a.calls.WithLabelValues("get", "pods")
	c.a.failedConditions.WithLabelValues("AgentHealthy").Set(1)
	c.pass(5 * time.Minute)
	c.gc.pools = []gc.PoolUse{poolOf("v4", 90)} // for the forecast
	c.pass(5 * time.Minute)
	for _, a := range c.alerts(t, promrules(t)) {
		delete(silent, a.Name)
	}
	for name := range silent {
		t.Errorf("%s finds nothing", name)
	}
	if len(queries) < 10 {
		t.Errorf("only %d queries", len(queries))
	}
}
