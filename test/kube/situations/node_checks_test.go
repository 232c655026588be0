// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("The agent's checks of its node:", func() {
	It("a network restart removes the addresses of the veths, and a firewall's reload the rules for hostPorts", func(ctx SpecContext) {
		const port = 30007
		remote, intact := startPod(ctx, node1, "remote", nil), must(node1.StartPodWithHostPort(ctx, "intact", port))
		DeferCleanup(intact.Delete)
		pod := must(node2.StartPodWithHostPort(ctx, "mapped", port))
		DeferCleanup(pod.Delete)
		hostPort := netip.AddrPortFrom(node2.IPs[0], port)
		Expect(fixture.Small.Reach(ctx, cluster.Outside.Netns, hostPort)).Error().To(Succeed())

		must(node2.Run(ctx, `nft flush ruleset; for link in $(ip -o link show type veth | grep -o 'veth[0-9a-f]\{8\}'); do ip addr flush dev $link; done`))
		Expect(fixture.Small.Answers(ctx, remote.Netns, echoAt(pod.IPs))).To(BeFalse())
		Expect(fixture.Small.Answers(ctx, cluster.Outside.Netns, hostPort)).To(BeFalse())
		Eventually(ctx, fixture.Small.Answers).WithArguments(remote.Netns, echoAt(pod.IPs)).Should(BeTrue())
		r := awaitRootCause(ctx, answer{code: "HostPortRulesLost", state: "failed", cause: []string{"node2", "default/mapped"}})
		Expect(r.Findings).To(HaveLen(1), "the rules of pod %s are there", intact.Name)
		awaitText(ctx, "explain pod default/mapped", "rules are gone")
	})

	It("a VPN's routing rule takes the pods' traffic", func(ctx SpecContext) {
		must(node2.Run(ctx, "ip link add vpn0 up type bridge; ip route add 10.0.0.0/8 dev vpn0 table 52; ip rule add lookup 52 priority 5270"))
		DeferCleanup(func(ctx SpecContext) {
			must(node2.Run(ctx, "ip rule delete priority 5270; ip rule delete priority 5269; ip link delete vpn0"))
		})
		const remedy = "ip rule add to 10.64.0.0/16 lookup main priority 5269"
		awaitRootCause(ctx, answer{code: "PathNoRoute", state: "failed", cause: []string{"node2"}, evidence: []string{"rule 5270", "table 52"}, next: []string{remedy}})
		Expect(status(ctx).Findings).To(HaveLen(1))
		By("following the advice")
		must(node2.Run(ctx, remedy))
		awaitHealthy(ctx)
	})

	It("the rules for Services are gone", func(ctx SpecContext) {
		// The agent's own connection to the API server takes another way, as an established one does in a cluster.
		const rules = `nft 'add table ip proxy; add chain ip proxy out { type nat hook output priority -100; }; add rule ip proxy out ip daddr 10.96.0.1 tcp dport 443 dnat to %s'`
		var server net.Listener
		Expect(node3.Do(func() (err error) {
			server, err = new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(node3.IPs[0], 0).String())
			return err
		})).To(Succeed())
		DeferCleanup(server.Close)
		must(node3.Run(ctx, fmt.Sprintf(rules, server.Addr())))
		DeferCleanup(func(ctx SpecContext) {
			node3.Agent.Env = nil
			startAgent(ctx, node3)
		})
		node3.Agent.Env = []string{"KUBERNETES_PORT=tcp://10.96.0.1:443"}
		startAgent(ctx, node3)
		Eventually(ctx, func() part { return status(ctx).part("kube-proxy") }).Should(And(HaveField("State", "ok"), HaveField("Summary", ContainSubstring("1/3"))))
		Expect(server.(*net.TCPListener).SetDeadline(time.Now().Add(100 * time.Millisecond))).To(Succeed())
		Expect(server.Accept()).Error().To(MatchError(os.ErrDeadlineExceeded), "an API server would log each probe")

		must(node3.Run(ctx, "nft delete table ip proxy"))
		r := awaitRootCause(ctx, answer{code: "ServicesUnreachable", state: "failed", cause: []string{"node3", "10.96.0.1:443"}})
		Expect(r.part("kube-proxy").State).To(Equal("failed"))
	})
})
