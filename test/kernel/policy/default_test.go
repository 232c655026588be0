// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"os"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kernel/guest"
	"github.com/allod/allod/test/kube/lab"
)

var _ = It("Without a setting, the enforcer is active only while a policy needs it", func(ctx SpecContext) {
	c := &cluster{Lab: must(lab.Start(ctx, lab.Options{Programs: programs, Remote: guest.ControlPlanes}))}
	DeferCleanup(c.Close)
	Expect(c.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled")+lab.Pool("v4", "10.64.0.0/16", "vxlanMode: Always")+
		lab.Pool("v6", "fd00:64::/112", "vxlanMode: Always"))).To(Succeed())
	Expect(c.InstallEnforcer(ctx)).To(Succeed())
	n := &node{Node: must(c.AddNode(ctx, "node-a"))}
	Expect(n.StartAgent(ctx, "--probe-interval=0s")).To(Succeed())
	n.nri = startNRI(n.Node)
	server, friend, stranger := n.startPod(ctx, withRole("server", "server")), n.startPod(ctx, withRole("friend", "friend")), n.startPod(ctx, withRole("stranger", "stranger"))
	v := verdicts{allowed: []traffic.Path{to(friend, server.IPs)}, denied: []traffic.Path{to(stranger, server.IPs)}}
	awaitIdle := func() {
		GinkgoHelper()
		Eventually(ctx, n.PolicyCondition).Should(HaveField("Reason", "Idle"))
		n.awaitReady(ctx)
		Expect(n.listTables(ctx)).NotTo(Or(ContainSubstring(engineTable), ContainSubstring(allodTable)))
		Expect(n.listChildren()).To(BeEmpty())
		v.awaitAllOpen(ctx)
	}
	readCalls := func() string { return string(must(os.ReadFile(n.Enforcer.CallLog))) }

	Expect(n.StartEnforcer(ctx)).To(Succeed())
	awaitIdle()
	Expect(readCalls()).To(And(ContainSubstring("networkpolicies"), Not(ContainSubstring("pods"))))

	By("creating the first policy")
	remove := c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{from: [{"+friends+"}]}]")
	v.await(ctx)
	Expect(readCalls()).To(ContainSubstring("pods"))

	By("naming another enforcer, and taking the name back")
	Expect(c.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled, networkPolicyEnforcer: kube-router"))).To(Succeed())
	awaitIdle()
	Expect(c.Operator.Apply(ctx, lab.Configuration(`nodeNetwork: Enabled, networkPolicyEnforcer: ""`))).To(Succeed())
	v.await(ctx)

	By("deleting the last policy")
	remove(ctx)
	awaitIdle()
})
