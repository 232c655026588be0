// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

var _ = It("ipam.probe replaces a new address that is in use, and keeps a retained one", func(ctx SpecContext) {
	const mac = "02:00:00:00:41:01"
	a, b := c.Nodes[0], c.Nodes[1]
	c.apply(ctx, lab.Pool("probed", "10.142.0.0/28", "blockSize: 28, assignmentMode: Manual"))
	probed := onSegment("probed", macvlan.Main)
	probed.IPAM["probe"] = true
	machine := must(c.NewNetns("printer"))
	must(c.Plug(ctx, machine, fixture.NIC{Name: "eth0", Subnet: fixture.SecondSubnet}))
	// Direct mode skips the addresses on all interfaces of this host, so the second one is a local route.
	must(machine.Run(ctx, "ip link set eth0 address "+mac+"; ip address add 10.142.0.2/28 dev eth0; ip route add local 10.142.0.4 dev eth0"))
	set := newSet(ctx, "probed", probed, "Retain")
	successor := func() *lab.Pod { return sandbox(ctx, a, set.schedule(ctx, 0, a), probed, "eth0") }

	By("asking the agent")
	first := successor()
	Expect(first.Add(ctx)).To(Succeed())
	Expect(first.IPs).To(ConsistOf(netip.MustParseAddr("10.142.0.3")))
	_, metrics, err := a.Agent.Get(ctx, "/metrics")
	Expect(metrics, err).To(ContainSubstring("ipam_foreign_addresses_total 1\n"))

	By("borrowing in direct mode")
	b.Agent.Kill()
	direct := sandbox(ctx, b, plainPod(ctx, "probe-direct", b, nil), probed, "eth0")
	Expect(direct.Add(ctx)).To(Succeed())
	Expect(direct.IPs).To(ConsistOf(netip.MustParseAddr("10.142.0.5")))
	c.startAgent(ctx, b)
	Expect(c.run(ctx, "who-has", "10.142.0.4")).To(containing(mac, "node-b"))
	Expect(c.run(ctx, "check")).To(containing("0 problems", "ForeignAddresses", "10.142.0.4/32"))
	c.passesUntil(ctx, func(g Gomega) {
		events := must(c.Core.CoreV1().Events(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: "reason=ForeignAddresses"}))
		g.Expect(events.Items).To(ContainElement(HaveField("Message", ContainSubstring("10.142.0.4 (MAC "+mac))))
	})

	By("finding the retained address in use")
	Expect(first.Delete(ctx)).To(Succeed())
	must(machine.Run(ctx, "ip address add 10.142.0.3/28 dev eth0"))
	second := successor()
	Expect(second.TryAdd(ctx)).To(MatchError(containing("10.142.0.3", mac, "stays with this pod")))
	Expect(second.Del(ctx)).To(Succeed())
	Expect(c.Server.Kubectl(ctx, "get", "ipamblocks.ipam.allod.io", "-o", "json")).To(MatchRegexp(`type=sticky .* mac=`+mac), "the next pod needs a full probe")
	Expect(c.run(ctx, "who-has", "10.142.0.3", "-o", "json")).To(And(ContainSubstring("probed-0"), Not(ContainSubstring(`"mac": "`+mac))))
	must(machine.Run(ctx, "ip address flush dev eth0"))
	Expect(second.Add(ctx)).To(Succeed())
	Expect(second.IPs).To(Equal(first.IPs))

	Expect(second.Delete(ctx)).To(Succeed())
	Expect(direct.Delete(ctx)).To(Succeed())
	set.delete(ctx)
	must(c.Operator.Must(ctx, "", "release", "10.142.0.2", "10.142.0.4"))
	c.awaitEmpty(ctx)
})

var _ = It("A sticky IPv6 address that has just moved is probed only by Allod, and answers the LAN", func(ctx SpecContext) {
	c.apply(ctx, lab.Pool("moved", "fd00:142::/120", "assignmentMode: Manual"))
	router := must(c.NewNetns("router"))
	must(c.Plug(ctx, router, fixture.NIC{Name: "eth0", Subnet: fixture.SecondSubnet}))
	must(router.Run(ctx, "ip address add fd00:142::1/120 dev eth0 nodad"))
	set := newSet(ctx, "moved", lab.Network{Name: "moved", Main: macvlan.Main, IPAM: fixture.Object{"families": []string{"IPv6"}, "ipv6Pools": []string{"moved"}}}, "Retain")
	const readDAD = "cat /proc/sys/net/ipv6/conf/eth0/accept_dad"
	start := func(n *lab.Node) (dad string) {
		p := sandbox(ctx, n, set.schedule(ctx, 0, n), set.network, "eth0")
		must(p.Run(ctx, "echo 1 >/proc/sys/net/ipv6/conf/default/accept_dad"))
		set.run(ctx, 0, p)
		must(router.Run(ctx, `ping -c 1 -W 3 "$1"`, p.IPs[0].String()))
		return strings.TrimSpace(must(p.Run(ctx, readDAD)))
	}

	Expect(start(c.Nodes[0])).To(Equal("1"), "the kernel must still probe a new address")
	set.stop(ctx, 0)
	Expect(start(c.Nodes[1])).To(Equal("0"))
	set.end(ctx)
	c.awaitEmpty(ctx)
})
