// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// The namespaces of the pods exist until the end of a spec, as if a process held them open.
var _ = Describe("the DEL of a launcher (case K12)", func() {
	// A bridge stands in for KubeVirt's dummy link, which not every kernel has.
	const bridgeBinding = `ip link set eth0 down; ip address flush dev eth0; ip link set eth0 name eth0-nic
		ip link add k6t-eth0 up type bridge; ip link set eth0-nic master k6t-eth0 up
		ip link add eth0 type bridge; ip address add "$1" dev eth0`
	const listVeths, listRules = "ip -o link show type veth", "nft list ruleset"
	l := lans[0]

	DescribeTable("removes its own veth and route, and what ptp removes", func(ctx context.Context, binding string) {
		r, n := newRig(l.manifest(l.narrow)), newNode()
		reply := l.reply(l.narrow, l.narrow)
		reply.FormerCIDRs = nil
		addr := reply.Addresses[0].Addr.String()
		list := r.network("pods", object{"type": "ptp", "ipMasq": true, "ipMasqBackend": "nftables"}, r.serveReplies(l, reply))
		start := func(name string) fixture.Sandbox {
			sandbox := pod(name)
			ns := newNetns(workspace, name)
			sandbox.Netns = ns.Path
			Expect(n.Add(ctx, list, sandbox)).Error().NotTo(HaveOccurred())
			Expect(ns.Run(ctx, binding, addr)).Error().NotTo(HaveOccurred())
			return sandbox
		}

		first := start("virt-launcher-db-1")
		Expect(n.net.Run(ctx, listRules)).To(ContainSubstring(addr))
		Expect(n.Del(ctx, list, first)).To(Succeed())
		Expect(n.net.Run(ctx, listVeths+"; ip route")).To(BeEmpty())
		Expect(n.net.Run(ctx, listRules)).NotTo(ContainSubstring(addr))

		By("repeating the DEL after the VM has returned")
		start("virt-launcher-db-2")
		Expect(n.Del(ctx, list, first)).To(Succeed())
		first.Netns = ""
		Expect(n.Del(ctx, list, first)).To(Succeed())
		Expect(n.net.Run(ctx, `ip route show "$1"`, addr)).To(ContainSubstring("dev veth"))
		Expect(n.log.String()).NotTo(ContainSubstring("-nic"))
	},
		Entry("with the bridge binding", bridgeBinding),
		Entry("with the masquerade binding, which leaves the veth its name", "true"),
	)
})
