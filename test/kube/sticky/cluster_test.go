// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// The networks. ptp is routed by VXLAN and has both families. The other two are on a segment that all nodes share.
var (
	ptp     = lab.PodNetwork
	bridge  = onSegment("bridged", fixture.Object{"type": "bridge", "bridge": "br0"})
	macvlan = onSegment("lan", fixture.Object{"type": "macvlan", "master": "eth2"})
)

func onSegment(name string, main fixture.Object) lab.Network {
	return lab.Network{Name: name, Main: main, IPAM: fixture.Object{"families": []string{"IPv4"}, "ipv4Pools": []string{name}}}
}

var pools = lab.Pool("v4", "10.64.0.0/16", "vxlanMode: Always") + lab.Pool("v6", "fd00:64::/112", "vxlanMode: Always") +
	lab.Pool("bridged", "10.80.0.0/24", "blockSize: 28, assignmentMode: Manual") +
	lab.Pool("lan", "10.81.0.0/24", "blockSize: 28, assignmentMode: Manual") +
	lab.Pool("blue", "10.82.0.0/24", "assignmentMode: Manual, vxlanMode: Always") +
	lab.Pool("rack", "10.83.0.0/24", "assignmentMode: Manual, podNetwork: true, nodeSelector: rack=1")

// cluster is a lab whose errors fail the spec.
type cluster struct {
	*lab.Lab
	flags map[*lab.Node][]string // of the agents, which call the API server through a proxy
	// fuse counts the writes of all agents down. The agent whose write brings it to 0 is killed before it gets
	// the answer.
	fuse   atomic.Int64
	killed chan *lab.Node
	nudges int
}

func newCluster(ctx context.Context, programs fixture.Programs) *cluster {
	GinkgoHelper()
	c := &cluster{Lab: must(lab.Start(ctx, lab.Options{Programs: programs})), flags: map[*lab.Node][]string{}, killed: make(chan *lab.Node, 1)}
	DeferCleanup(c.Close)
	c.apply(ctx, pools)
	c.configure(ctx, patient)
	Expect(c.CarryPods(ctx, true)).To(Succeed())
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		n := must(c.AddNode(ctx, name))
		for _, nic := range []string{"eth1", "eth2"} {
			must(c.Plug(ctx, n.Netns, fixture.NIC{Name: nic, Subnet: fixture.SecondSubnet}))
		}
		must(n.Run(ctx, "ip address flush dev eth1; ip address flush dev eth2; ip link add br0 up type bridge; ip link set eth1 master br0"))
		c.watchWrites(ctx, n)
		c.startAgent(ctx, n)
	}
	must(c.Core.CoreV1().Nodes().Patch(ctx, "node-a", "application/merge-patch+json", []byte(`{"metadata": {"labels": {"rack": "1"}}}`), metav1.PatchOptions{}))
	return c
}

// watchWrites puts a proxy between the agent of a node and the API server, see fuse.
func (c *cluster) watchWrites(ctx context.Context, n *lab.Node) {
	proxy := c.Server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodGet || strings.Contains(r.URL.Path, "authorization") || c.fuse.Add(-1) != 0 {
			server.ServeHTTP(w, r)
			return
		}
		server.ServeHTTP(httptest.NewRecorder(), r)
		n.Agent.Kill()
		c.killed <- n
	})
	stop := must(n.Forward(context.WithoutCancel(ctx), proxy.Addr(), proxy.Addr()))
	DeferCleanup(func() {
		n.Agent.Kill()
		stop()
		proxy.Close()
	})
	kubeconfig := filepath.Join(n.Dir(), "proxied")
	Expect(proxy.Kubeconfig(kubeconfig, must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, "allod-agent", n.Name)))).To(Succeed())
	c.flags[n] = []string{"--kubeconfig", kubeconfig}
}

func (c *cluster) startAgent(ctx context.Context, n *lab.Node) {
	GinkgoHelper()
	Expect(n.StartAgent(ctx, c.flags[n]...)).To(Succeed())
}

func (c *cluster) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	Expect(c.Operator.Apply(ctx, manifest)).To(Succeed())
}

// The grace periods: one that no spec outlasts, and one that ends between two passes.
const (
	patient = "leakGracePeriod: 1h"
	hasty   = "leakGracePeriod: 1ms"
)

func (c *cluster) configure(ctx context.Context, fields string) {
	GinkgoHelper()
	c.apply(ctx, lab.Configuration("nodeNetwork: Enabled, "+fields))
}

// run runs a command of allod-agent, and returns all its output, whatever its exit code.
func (c *cluster) run(ctx context.Context, args ...string) string {
	GinkgoHelper()
	out := must(c.Operator.Run(ctx, "", args...))
	return out.Stdout + out.Stderr
}

// pass returns when the collector has made a pass. A changed pool starts one within a second.
func (c *cluster) pass(ctx context.Context) {
	GinkgoHelper()
	before := c.metric(ctx, "ipam_gc_pass_duration_seconds_count")
	c.nudges++
	c.apply(ctx, lab.Pool("spare", "10.99.0.0/24", fmt.Sprintf("assignmentMode: Manual, nodeSelector: n=%d", c.nudges)))
	Eventually(ctx, func() float64 { return c.metric(ctx, "ipam_gc_pass_duration_seconds_count") }).Should(BeNumerically(">", before))
}

// passesUntil makes passes until ok holds.
func (c *cluster) passesUntil(ctx context.Context, ok func(Gomega)) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		c.pass(ctx)
		ok(g)
	}).Should(Succeed())
}

// metric returns the sum of a metric of the collector.
func (c *cluster) metric(ctx context.Context, name string) (sum float64) {
	GinkgoHelper()
	_, text, err := c.Collector.Get(ctx, "/metrics")
	Expect(err).NotTo(HaveOccurred())
	for line := range strings.Lines(text) {
		var value float64
		if _, err := fmt.Sscan(line[strings.LastIndex(line, " ")+1:], &value); err == nil && strings.HasPrefix(line, name) {
			sum += value
		}
	}
	return sum
}

// row is an address in the output of show.
type row struct {
	fixture.Allocation
	Sticky, Keeper string
}

// stored returns the allocated addresses, without those of tunnels.
func (c *cluster) stored(ctx context.Context) []row {
	GinkgoHelper()
	var list struct{ Addresses []row }
	Expect(json.Unmarshal([]byte(must(c.Operator.Must(ctx, "", "show", "--addresses", "-o", "json"))), &list)).To(Succeed())
	return slices.DeleteFunc(list.Addresses, func(r row) bool { return r.State != fixture.Allocated || strings.Contains(r.Type, "Tunnel") })
}

// awaitEmpty waits until the collector has released every address.
func (c *cluster) awaitEmpty(ctx context.Context) {
	GinkgoHelper()
	c.configure(ctx, hasty)
	c.passesUntil(ctx, func(g Gomega) { g.Expect(c.stored(ctx)).To(BeEmpty(), "breaks INV-3") })
	c.configure(ctx, patient)
}

// calls returns the calls that a daemon has made during do, as "METHOD resource". Watches and the
// NodeReport are left out.
func calls(d *lab.Daemon, do func()) (made []string) {
	GinkgoHelper()
	before := len(must(os.ReadFile(d.CallLog)))
	do()
	for line := range strings.Lines(string(must(os.ReadFile(d.CallLog))[before:])) {
		fields := strings.Fields(line)
		path, query, _ := strings.Cut(fields[2], "?")
		parts := strings.Split(path, "/")
		switch last := parts[len(parts)-1]; {
		case strings.Contains(query, "watch=true"), strings.Contains(path, "/nodereports"):
		case fields[0] == http.MethodGet && query != "" && strings.HasSuffix(last, "s"):
			made = append(made, "LIST "+last)
		case last == "status":
			made = append(made, fields[0]+" "+parts[len(parts)-3]+"/status")
		default:
			made = append(made, fields[0]+" "+parts[len(parts)-2])
		}
	}
	return made
}
