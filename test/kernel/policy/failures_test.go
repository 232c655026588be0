// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"sync"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
)

const (
	engineTable = "table inet kube-network-policies"
	allodTable  = "table inet allod-policy"
)

// localVerdicts has verdicts of the usual policies that only the enforcer of one node makes, for each node.
func (c *cluster) localVerdicts() verdicts {
	return verdicts{
		allowed: []traffic.Path{to(c.friendA, c.server.IPs), to(c.friendB, c.borrower.IPs)},
		denied:  []traffic.Path{to(c.strangerA, c.server.IPs), to(c.strangerB, c.borrower.IPs)},
	}
}

func (c *cluster) itSurvivesFailures() {
	// kube-network-policies v1.1.1 reads beyond the end of these packets, and its crash would open the node.
	It("hold when a pod sends a packet whose TCP header is cut off", func(ctx SpecContext) {
		v := c.localVerdicts()
		c.createUsualPolicies(ctx)
		v.await(ctx)
		before := c.a.enginePID()
		send := func(network string, family fixture.Family, payload []byte) {
			must(traffic.Dial(c.strangerA.Netns, network, c.server.IP(family).String()).Write(payload))
		}
		send("ip4:6", fixture.IPv4, make([]byte, 8))
		send("ip6:6", fixture.IPv6, make([]byte, 8))
		send("ip6:44", fixture.IPv6, []byte{syscall.IPPROTO_TCP, 0, 0, 0, 0, 0, 0, 1}) // only a fragment header
		Expect(v.check(ctx)).To(Succeed())
		Expect(c.a.enginePID()).To(Equal(before), "kube-network-policies has restarted")
	})

	It("come back after another program has flushed the ruleset", func(ctx SpecContext) {
		v := c.localVerdicts()
		c.createUsualPolicies(ctx)
		v.await(ctx)
		// Without a change of pods or policies, kube-network-policies would write its table again after an hour.
		must(c.a.Run(ctx, "nft flush ruleset"))
		Eventually(ctx, c.a.listTables).Should(And(ContainSubstring(engineTable), ContainSubstring(allodTable)))
		v.await(ctx)
	})

	It("fail open or closed while kube-network-policies is down, as ALLOD_FAIL_OPEN says", func(ctx SpecContext) {
		v := c.localVerdicts()
		c.createUsualPolicies(ctx)
		v.await(ctx)

		// Without the API server, the next process cannot take over before the spec has looked.
		c.a.Line.Die()
		c.b.Line.Die()
		reconnect := sync.OnceFunc(func() {
			c.a.Line.Revive()
			c.b.Line.Revive()
		})
		defer reconnect()
		Expect(syscall.Kill(c.a.enginePID(), syscall.SIGKILL)).To(Succeed())
		Expect(syscall.Kill(c.b.enginePID(), syscall.SIGKILL)).To(Succeed())
		down := verdicts{
			allowed: []traffic.Path{to(c.friendA, c.server.IPs), to(c.strangerA, c.server.IPs), to(c.strangerB, c.Outside.IPs)},
			denied:  []traffic.Path{to(c.friendB, c.borrower.IPs), to(c.strangerB, c.borrower.IPs)},
		}
		Expect(down.check(ctx)).To(Succeed())
		allowed := openFeed(ctx, c.strangerA, c.friendA.Netns, c.friendA.IP(fixture.IPv4))
		denied := openFeed(ctx, c.strangerA, c.server.Netns, c.server.IP(fixture.IPv4))

		reconnect()
		v.await(ctx)
		awaitCut(ctx, allowed, denied)
		for _, n := range []*node{c.a, c.b} {
			Eventually(ctx, n.PolicyCondition).Should(HaveField("Status", metav1.ConditionTrue), n.Name)
		}
	})
}

func (c *cluster) itLeavesNothing() {
	It("end, and leave no table, when the DaemonSet is deleted", func(ctx SpecContext) {
		v := c.localVerdicts()
		c.createUsualPolicies(ctx)
		v.await(ctx)

		By("stopping an enforcer that fails closed, as an update does")
		Expect(c.b.Enforcer.Stop()).To(Succeed())
		Expect(c.b.listTables(ctx)).To(And(ContainSubstring(engineTable), ContainSubstring(allodTable)))
		Expect(c.b.StartEnforcer(ctx, always, failClosed)).To(Succeed())
		v.await(ctx)

		Expect(c.DeleteEnforcerDaemonSet(ctx)).To(Succeed())
		for _, n := range []*node{c.a, c.b} {
			Expect(n.Enforcer.Stop()).To(Succeed())
			Expect(n.listTables(ctx)).NotTo(Or(ContainSubstring(engineTable), ContainSubstring(allodTable)), n.Name)
		}
		v.awaitAllOpen(ctx)
	})
}
