// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

func echoAt(ips fixture.IPs) netip.AddrPort { return netip.AddrPortFrom(ips[0], fixture.EchoPort) }

// hasWireGuard reports whether the kernel of this machine, which all nodes share, has WireGuard.
func hasWireGuard(ctx context.Context) bool {
	_, err := node1.Run(ctx, "ip link add trial type wireguard && ip link delete trial")
	return err == nil
}

var _ = Describe("The pods' traffic:", func() {
	It("20. the path MTU is too small", func(ctx SpecContext) {
		Expect(cluster.SetPortMTU(ctx, node2.Netns, 1400)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) error { return cluster.SetPortMTU(ctx, node2.Netns, fixture.UnderlayMTU) })
		awaitRootCause(ctx, answer{
			code: "PathMTUTooSmall", state: "failed",
			cause: []string{"MTU", "node2"}, evidence: []string{"up to 135", "bytes pass"}, next: []string{"ALLOD_MTU=1340", "ping node/"},
		})
	})

	It("22. a pod cannot reach the outside", func(ctx SpecContext) {
		addPool(ctx, "tiny", tinySpec)
		pod := startPod(ctx, node1, "inside", fromPool("tiny"))
		Expect(fixture.Small.Answers(ctx, pod.Netns, echoAt(cluster.Outside.IPs))).To(BeFalse())
		const patch = `{"spec":{"natOutgoing":true}}`
		awaitText(ctx, "explain pod default/inside", "tiny has no natOutgoing", "outside", "10.80.0.0/29", "kubectl patch ippools.ipam.allod.io tiny --type merge -p '"+patch+"'")

		By("following the advice")
		kubectl(ctx, "patch", "ippool", "tiny", "--type", "merge", "-p", patch)
		Expect(fixture.Small.Reach(ctx, pod.Netns, echoAt(cluster.Outside.IPs))).To(Equal(node1.IPs[0]))
	})

	It("23. one pod is unreachable, because it has the broadcast address", func(ctx SpecContext) {
		addPool(ctx, "tiny", tinySpec)
		neighbour := startPod(ctx, node1, "neighbour", fromPool("tiny"))
		// Only a pod that asks for it gets this address. Older versions gave it to the last pod of a pool.
		last := startPod(ctx, node1, "last", map[string]string{"ipam.allod.io/ipAddrs": "10.80.0.7"})
		Expect(fixture.Small.Answers(ctx, neighbour.Netns, echoAt(last.IPs))).To(BeFalse())
		awaitText(ctx, "explain pod default/last", "10.80.0.7 is the broadcast address", "tiny (10.80.0.0/29)", "10.80.0.7/32", "IPReservation")
		awaitAnswer(ctx, answer{
			code: "BroadcastInUse", state: "warning",
			cause: []string{"10.80.0.7", "tiny"}, evidence: []string{"default/last"}, next: []string{"who-has 10.80.0.7"},
		})
	})

	It("25. WireGuard without the module", func(ctx SpecContext) {
		awaitText(ctx, "configure --wireguard Required --dry-run", "cuts off", "node1, node2, node3", "Preferred")

		DeferCleanup(func(ctx SpecContext) { must(cluster.Operator.Must(ctx, "", "configure", "--wireguard", "Disabled")) })
		must(cluster.Operator.Must(ctx, "", "configure", "--wireguard", "Preferred"))
		if hasWireGuard(ctx) { // A test must not unload a module of its machine. test/kernel does that in a virtual one.
			awaitText(ctx, "status", "WireGuard, 6/6 paths work")
			return
		}
		awaitRootCause(ctx, answer{
			code: "KernelFeatureMissing", state: "failed",
			cause: []string{"wireguard", "modprobe wireguard", "node1, node2, node3"}, next: []string{"show tunnels"},
		})
	})
})
