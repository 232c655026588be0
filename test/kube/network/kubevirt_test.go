// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/vishvananda/netlink"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

const detourObjects = "{ ip -4 rule; ip -6 rule; ip route show table all; } | grep 108108 || :"

var _ = Describe("packets for a KubeVirt VM", Ordered, func() {
	var (
		site    cluster
		k       *virt.KubeVirt
		a, b, c *lab.Node
		clients []*lab.Pod // one on each node
	)
	BeforeAll(func(ctx SpecContext) {
		site = newCluster(ctx)
		k = must(virt.Install(ctx, site.Server))
		a, b, c = site.node(ctx, "node-a", eventsOnly), site.node(ctx, "node-b", eventsOnly), site.node(ctx, "node-c", eventsOnly)
		for _, n := range site.Nodes {
			clients = append(clients, must(n.AddPod(ctx, "client-"+n.Name)))
		}
	})
	AfterEach(func(ctx SpecContext) {
		for _, n := range site.Nodes {
			Eventually(ctx, output(n, detourObjects)).Should(BeEmpty(), n.Name)
			Expect(n.Agent.Log()).NotTo(ContainSubstring("gets the packets for"), "%s has reported AddressOutranked", n.Name)
		}
	})
	start := func(ctx context.Context, name string, on *lab.Node) *vm {
		GinkgoHelper()
		v := startVM(ctx, k, name, on)
		v.source.awaitAnswers(ctx, clients)
		return v
	}
	migrate := func(ctx context.Context, v *vm, to *lab.Node) {
		GinkgoHelper()
		v.addTarget(ctx, to)
		Expect(v.source.answers(ctx, clients, fixture.Patience)).To(Succeed(), "right after the target's ADD")
		v.switchOver(ctx)
		v.target.awaitAnswers(ctx, clients)
		v.complete(ctx)
		v.source.awaitAnswers(ctx, clients)
	}

	It("reach the guest's launcher from every node: away from its block's node, onward and back (case K42)", func(ctx SpecContext) {
		v := start(ctx, "round", a)
		writes := func() (sum int) {
			for _, n := range site.Nodes {
				sum += strings.Count(n.Agent.Log(), "TunnelEndpoint published")
			}
			return sum
		}
		before := writes()
		for _, to := range []*lab.Node{b, c, a} {
			migrate(ctx, v, to)
		}
		for _, n := range site.Nodes {
			Eventually(ctx, n.Endpoint).Should(HaveField("Spec.HostRoutes", BeEmpty()))
		}
		Expect(writes()-before).To(BeNumerically("<=", 2*len(site.Nodes)*len(v.source.IPs)), "each node publishes and withdraws each address once")
	})

	It("keep their detour while the target's agent restarts, and return after a late failure", func(ctx SpecContext) {
		v := start(ctx, "failing", a)
		v.addTarget(ctx, b)
		b.Agent.Kill()
		Expect(v.source.answers(ctx, clients, fixture.Patience)).To(Succeed())
		Expect(b.StartAgent(ctx, eventsOnly)).To(Succeed())
		Expect(v.source.answers(ctx, clients, fixture.Patience)).To(Succeed())
		v.switchOver(ctx)
		v.target.awaitAnswers(ctx, clients)
		Expect(v.migration.Fail(ctx)).To(Succeed())
		v.source.awaitAnswers(ctx, clients)
		Expect(v.target.Delete(ctx)).To(Succeed())
	})

	It("keep their detour between the IPAM plugin's DEL and the removal of the idle pod's veth", func(ctx SpecContext) {
		v := start(ctx, "cancelled", a)
		v.addTarget(ctx, b)
		Expect(v.migration.Fail(ctx)).To(Succeed())
		// ptp does not find the renamed interface, so its DEL ends after the call of the IPAM plugin.
		must(v.target.Run(ctx, "ip link set eth0 down; ip link set eth0 name idle; ip link set idle up"))
		Expect(v.target.Del(ctx)).To(Succeed())
		Consistently(ctx, v.source.answers).WithArguments(clients, fixture.Patience).WithTimeout(time.Second).Should(Succeed())
		must(v.target.Run(ctx, "ip link delete idle"))
	})

	It("do not circle after an early DEL of the source", func(ctx SpecContext) {
		v := start(ctx, "early", a)
		migrate(ctx, v, b)
		v.addTarget(ctx, a)
		Expect(v.source.Del(ctx)).To(Succeed())
		Eventually(ctx, output(a, detourObjects)).Should(BeEmpty(), "node-b now sends the packets to node-a")
		v.switchOver(ctx)
		v.target.awaitAnswers(ctx, clients)
		v.complete(ctx)
	})

	It("leave a source whose agent is dead", func(ctx SpecContext) {
		v := start(ctx, "abandoned", a)
		migrate(ctx, v, c)
		c.Agent.Kill()
		v.addTarget(ctx, a)
		v.switchOver(ctx)
		v.target.awaitAnswers(ctx, clients[:2])
		Expect(c.StartAgent(ctx, eventsOnly)).To(Succeed())
		v.target.awaitAnswers(ctx, clients)
		v.complete(ctx)
	})

	It("follow a restart on another node", func(ctx SpecContext) {
		v := start(ctx, "restarted", a)
		Expect(v.Stop(ctx)).To(Succeed())
		Expect(v.source.Del(ctx)).To(Succeed())
		next := launch(ctx, b, must(v.Start(ctx, b.Name)))
		Expect(next.IPs).To(Equal(v.source.IPs))
		next.awaitAnswers(ctx, clients)
	})

	It("keep the TCP connections of a guest behind a bridge going, although its gateway's MAC address changes", func(ctx SpecContext) {
		v := startVM(ctx, k, "bridged", a)
		guest := v.source.bootGuest(ctx)
		v.source.configureIPv6(ctx, guest)
		out := traffic.Between(guest.Netns, clients[2].IPs) // a packet for the guest would tell it the new address
		out.Works(ctx)
		var conns []net.Conn
		for _, to := range out.To {
			conn := must(dial(ctx, out.From, fixture.EchoAt(to), fixture.Patience))
			DeferCleanup(conn.Close)
			conns = append(conns, conn)
		}
		v.addTarget(ctx, b)
		Expect(virt.MoveGuest(ctx, v.source.Netns, v.target.Netns)).To(Succeed())
		began := v.switchOver(ctx)
		together(len(conns), func(i int) {
			Expect(conns[i].SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
			sent := must(conns[i].Write(make([]byte, 100)))
			Expect(conns[i].(*net.TCPConn).CloseWrite()).To(Succeed())
			Expect(io.ReadAll(conns[i])).To(HaveLen(sent))
		})
		AddReportEntry("figures", fmt.Sprintf("the guest has its answers %d ms after the ready timestamp", time.Since(began).Milliseconds()))
		v.complete(ctx)
	})

	It("move soon after the ready timestamp", func(ctx SpecContext) {
		const atOnce = 5                                                                   // KubeVirt's default limit for a cluster
		rounds := max(1, must(strconv.Atoi(cmp.Or(os.Getenv("MIGRATIONS"), "15")))/atOnce) // In three rounds each VM visits every node.
		var vms [atOnce]*vm
		routed, answered := make([]time.Duration, atOnce*rounds), make([]time.Duration, atOnce*rounds)
		node := func(i int) *lab.Node { return site.Nodes[i%len(site.Nodes)] }
		together(atOnce, func(i int) { vms[i] = start(ctx, fmt.Sprint("timed-", i), node(i)) })
		for round := range rounds {
			together(atOnce, func(i int) { vms[i].addTarget(ctx, node(i+round+1)) })
			together(atOnce, func(i int) {
				v, third := vms[i], node(i+round+2)
				viaTarget := must(gateways(third, clients[slices.Index(site.Nodes, v.target.Node)].IPs))
				began := v.switchOver(ctx)
				Eventually(gateways).WithArguments(third, v.target.IPs).WithPolling(often).Should(Equal(viaTarget))
				routed[round*atOnce+i] = time.Since(began)
				v.target.awaitAnswers(ctx, clients)
				answered[round*atOnce+i] = time.Since(began)
			})
			together(atOnce, func(i int) { vms[i].complete(ctx) })
		}
		AddReportEntry("figures", fmt.Sprintf("%d migrations, %d at once: routes moved on a third node %s; the target answers all nodes %s",
			len(routed), atOnce, percentiles(routed), percentiles(answered)))
	})

	It("lose their detour with nodeNetwork Disabled", func(ctx SpecContext) {
		start(ctx, "last", a).addTarget(ctx, b)
		Eventually(ctx, output(b, detourObjects)).ShouldNot(BeEmpty())
		site.apply(ctx, lab.Configuration("nodeNetwork: Disabled"))
		Eventually(ctx, output(b, detourObjects)).Should(BeEmpty())
	})
})

// together makes n calls at once, and ends the spec if one has failed.
func together(n int, do func(i int)) {
	GinkgoHelper()
	var wg sync.WaitGroup
	passed := make([]bool, n)
	for i := range n {
		wg.Go(func() {
			defer GinkgoRecover()
			do(i)
			passed[i] = true
		})
	}
	wg.Wait()
	Expect(passed).To(HaveEach(true))
}

// gateways returns the next hops of a node for addresses.
func gateways(n *lab.Node, to fixture.IPs) (all []net.IP, err error) {
	err = n.Do(func() error {
		for _, a := range to {
			routes, err := netlink.RouteGet(a.AsSlice())
			if err != nil {
				return err
			}
			all = append(all, routes[0].Gw)
		}
		return nil
	})
	return all, err
}

func percentiles(times []time.Duration) string {
	slices.Sort(times)
	at := func(percent int) int64 { return times[(len(times)-1)*percent/100].Milliseconds() }
	return fmt.Sprintf("p50 %d ms, p99 %d ms, longest %d ms", at(50), at(99), at(100))
}
