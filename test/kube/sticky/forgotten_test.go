// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

var _ = Describe("a sandbox that the runtime has forgotten (case R3)", func() {
	var pods int
	// newSandboxes returns a function that makes the next sandbox of a new pod on the first node.
	newSandboxes := func(ctx context.Context, network lab.Network) func() *lab.Pod {
		pods++
		n := c.Nodes[0]
		object := must(c.Server.CreatePod(ctx, apiserver.Pod(n.Name, metav1.ObjectMeta{Name: fmt.Sprint("forgotten-", pods)})))
		DeferCleanup(c.Server.DeletePod, object.Namespace, object.Name)
		return func() *lab.Pod {
			p := must(n.Sandbox(ctx, object))
			Expect(p.Use(network, "eth0")).To(Succeed())
			DeferCleanup(p.Del)
			return p
		}
	}
	expectReachable := func(ctx context.Context, network lab.Network, p *lab.Pod) {
		GinkgoHelper()
		peer := newSandboxes(ctx, network)()
		Expect(peer.Add(ctx)).To(Succeed())
		Expect(fixture.Ping(ctx, peer.Netns, must(p.Addrs("eth0"))[0].Addr())).Error().NotTo(HaveOccurred())
	}
	const listIPs = "ip -o address show scope global"

	DescribeTable("loses its interface to the pod's next sandbox", func(ctx context.Context, network lab.Network, isDirect bool) {
		next := newSandboxes(ctx, network)
		late, old := next(), next()
		Expect(old.Add(ctx)).To(Succeed())
		if n := old.Node; isDirect {
			Expect(n.Agent.Stop()).To(Succeed())
			DeferCleanup(func(ctx context.Context) { c.startAgent(ctx, n) })
		}
		current := next()
		Expect(current.Add(ctx)).To(Succeed())
		Expect(current.IPs).To(Equal(old.IPs))
		Expect(old.Run(ctx, listIPs)).To(BeEmpty())

		By("refusing the late ADD of a still older sandbox, and outlasting the DELs of both")
		Expect(late.TryAdd(ctx)).To(MatchError(ContainSubstring("another sandbox")))
		Expect(late.Del(ctx)).To(Succeed())
		Expect(old.Del(ctx)).To(Succeed())
		Expect(current.Check(ctx)).To(Succeed())
		expectReachable(ctx, network, current)
	},
		Entry("with ptp", ptp, false),
		Entry("with macvlan", macvlan, false),
		Entry("with a bridge, in direct mode", bridge, true),
	)

	It("gets no link from a ptp that has had its answer before the takeover", func(ctx context.Context) {
		next := newSandboxes(ctx, ptp)
		old := next()
		Expect(old.Add(ctx)).To(Succeed())
		must(old.Run(ctx, "ip link delete eth0")) // as ptp finds the namespace after Allod's answer
		current := next()
		Expect(current.Add(ctx)).To(Succeed())
		Expect(old.Run(ctx, "ip link add eth0 type veth")).Error().To(MatchError(ContainSubstring("File exists")))
		expectReachable(ctx, ptp, current)
	})

	It("keeps its record while its interface cannot be deleted", func(ctx context.Context) {
		next := newSandboxes(ctx, macvlan)
		old := next()
		Expect(old.Add(ctx)).To(Succeed())
		must(old.Run(ctx, "ip link delete eth0; ip link set lo down; ip link set lo name eth0")) // like a physical link, it cannot be deleted
		current := next()
		Expect(current.TryAdd(ctx)).To(MatchError(ContainSubstring("umount " + old.Path)))
		Expect(current.Del(ctx)).To(Succeed())
		Expect(c.run(ctx, "show", "addresses", "-o", "json")).To(ContainSubstring(old.CNI().ContainerID))

		By("taking the IP over once the namespace is gone")
		Expect(old.Netns.Delete()).To(Succeed())
		current = next()
		Expect(current.Add(ctx)).To(Succeed())
		Expect(current.IPs).To(Equal(old.IPs))
	})
})
