// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"context"
	"fmt"
	"maps"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/kube/lab"
)

var ten = []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}

// after returns the node that follows n.
func after(n *lab.Node) *lab.Node { return c.Nodes[(slices.Index(c.Nodes, n)+1)%len(c.Nodes)] }

var _ = Describe("Sets of 10 on 3 nodes, under ptp, bridge and macvlan", Ordered, func() {
	var sets []*set
	// spread starts all pods. With each further shift a pod comes to the next node.
	spread := func(ctx context.Context, shift int) {
		each(sets, func(s *set) { each(ten, func(i int) { s.start(ctx, i, c.Nodes[(i+shift)%3]) }) })
	}
	stopAll := func(ctx context.Context) {
		each(sets, func(s *set) { each(ten, func(i int) { s.stop(ctx, i) }) })
	}
	judge := func(ctx context.Context) {
		GinkgoHelper()
		each(sets, func(s *set) {
			s.judge(ctx)
			s.reach(ctx)
		})
	}

	BeforeAll(func(ctx SpecContext) {
		sets = []*set{newSet(ctx, "ptp", ptp, "Retain"), newSet(ctx, "bridge", bridge, "Retain"), newSet(ctx, "macvlan", macvlan, "Retain")}
		spread(ctx, 0)
		judge(ctx)
	})

	It("keep their addresses from 10 to 0 to 10, on other nodes (cases K1, K5, K10, K17)", func(ctx SpecContext) {
		each(sets, func(s *set) { s.scale(ctx, 0) })
		stopAll(ctx)
		c.configure(ctx, hasty)
		Expect(c.Collector.Stop()).To(Succeed())
		Expect(c.Collector.Start()).To(Succeed())
		c.passesUntil(ctx, func(g Gomega) { g.Expect(c.metric(ctx, "ipam_allocations_in_use")).To(BeNumerically(">=", 40)) })
		for range 3 {
			c.pass(ctx)
		}
		c.configure(ctx, patient)
		judge(ctx)
		Expect(c.run(ctx, "check")).To(containing("0 problems", "RetainedAddresses: StatefulSet default/ptp", "no pod has (20)", "how to release one"))

		each(sets, func(s *set) { s.scale(ctx, 10) })
		spread(ctx, 1)
		judge(ctx)
	})

	It("let a successor wait for the DEL of its predecessor (cases K7, K9, K11, K12)", func(ctx SpecContext) {
		each(sets, func(s *set) {
			each(ten, func(i int) {
				old := s.pods[i]
				n := []*lab.Node{old.Node, after(old.Node)}[i%2]
				deletePod(ctx, old.Name)
				next := s.schedule(ctx, i, n)
				p := sandbox(ctx, n, next, s.network, "eth0")
				Expect(p.AddAfterHolder(ctx, s.lose(i).Del)).To(Succeed())
				now := must(c.Core.CoreV1().Pods(lab.Namespace).Get(ctx, next.Name, metav1.GetOptions{}))
				Expect(now.ResourceVersion).To(Equal(next.ResourceVersion))
				s.started(ctx, i, p)
				dels(ctx, old)
			})
		})
		judge(ctx)
	})

	It("keep their addresses when an agent is killed after each write of a move", func(ctx SpecContext) {
		kills := 0
		for _, s := range sets {
			for k := 1; s.moveWithKill(ctx, k%10, k); k++ {
				kills++
			}
		}
		AddReportEntry("figures", fmt.Sprintf("%d kills", kills))
		Expect(kills).To(BeNumerically(">=", 8), "each address is written by a DEL and by an ADD")
		judge(ctx)
	})

	It("keep their addresses when a node is lost, taken out of service, and back (case K8)", func(ctx SpecContext) {
		dead := c.Nodes[2]
		dead.Agent.Kill()
		must(dead.Run(ctx, "for nic in eth1 eth2; do ip link set $nic down; done"))
		setNode(ctx, dead, corev1.ConditionUnknown)
		lost := map[*set]map[int]*lab.Pod{}
		for _, s := range sets {
			lost[s] = maps.Clone(s.pods)
			maps.DeleteFunc(lost[s], func(_ int, p *lab.Pod) bool { return p.Node != dead })
			Expect(lost[s]).NotTo(BeEmpty())
			for _, p := range lost[s] { // evicted, and Terminating for ever
				Expect(c.Core.CoreV1().Pods(lab.Namespace).Delete(ctx, p.Name, *metav1.NewDeleteOptions(30))).To(Succeed())
			}
		}
		forced := slices.Min(slices.Collect(maps.Keys(lost[sets[0]])))
		deletePod(ctx, sets[0].podName(forced))
		successor := sets[0].schedule(ctx, forced, c.Nodes[0])
		c.configure(ctx, hasty)
		c.pass(ctx)
		c.pass(ctx)
		c.configure(ctx, patient)
		refused(ctx, sandbox(ctx, c.Nodes[0], successor, sets[0].network, "eth0"), tryAgain, "node-c is not Ready", corev1.TaintNodeOutOfService)
		each(sets, func(s *set) { s.judge(ctx) })

		setNode(ctx, dead, corev1.ConditionUnknown, corev1.Taint{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute})
		each(sets, func(s *set) {
			for i := range lost[s] {
				deletePod(ctx, s.lose(i).Name)
				s.start(ctx, i, c.Nodes[i%2])
			}
		})
		judge(ctx)

		must(dead.Run(ctx, "for nic in eth1 eth2; do ip link set $nic up; done"))
		setNode(ctx, dead, corev1.ConditionTrue)
		c.startAgent(ctx, dead)
		each(sets, func(s *set) {
			for _, p := range lost[s] {
				dels(ctx, p)
			}
			s.stop(ctx, 0)
			s.start(ctx, 0, dead)
		})
		judge(ctx)
	})

	It("keep their addresses when they are created again within the grace period", func(ctx SpecContext) {
		each(sets, func(s *set) { s.delete(ctx) })
		stopAll(ctx)
		c.passesUntil(ctx, func(g Gomega) { g.Expect(c.metric(ctx, "ipam_allocations_gc_candidates")).To(BeEquivalentTo(40)) })
		Expect(c.stored(ctx)).To(HaveEach(HaveField("Sticky", "leaked")))
		each(sets, func(s *set) { s.create(ctx, 10) })
		c.passesUntil(ctx, func(g Gomega) { g.Expect(c.metric(ctx, "ipam_allocations_gc_candidates")).To(BeZero()) })
		spread(ctx, 2)
		judge(ctx)
	})

	It("leave nothing behind after the grace period, also without a DEL, and begin anew (case K19)", func(ctx SpecContext) {
		var forgotten []*lab.Pod
		for _, s := range sets {
			p := s.lose(9)
			deletePod(ctx, p.Name)
			must(p.Run(ctx, "ip link delete eth0"))
			forgotten = append(forgotten, p)
			s.end(ctx)
			clear(s.first)
		}
		Expect(calls(c.Collector, func() { c.awaitEmpty(ctx) })).To(ContainElement("GET statefulsets"), "a live read confirms each release")
		each(sets, func(s *set) {
			s.create(ctx, 2)
			each(ten[:2], func(i int) { s.start(ctx, i, c.Nodes[i]) })
		})
		each(forgotten, func(p *lab.Pod) { dels(ctx, p) })
		judge(ctx)
		each(sets, func(s *set) { s.end(ctx) })
		c.awaitEmpty(ctx)
		Expect(c.run(ctx, "check")).To(ContainSubstring("0 problems"))
		for _, n := range c.Nodes {
			Eventually(ctx, func() []string { return hostRoutes(ctx, n) }).Should(BeEmpty())
		}
	})
})

// moveWithKill moves a pod to the next node, and kills the agent that makes write number k. The runtime goes on
// as a kubelet does. The result is false if the move has fewer writes.
func (s *set) moveWithKill(ctx context.Context, ordinal, k int) (killed bool) {
	GinkgoHelper()
	restart := func() {
		if !killed && c.fuse.Load() <= 0 {
			killed = true
			c.startAgent(ctx, <-c.killed)
		}
	}
	to := after(s.pods[ordinal].Node)
	c.fuse.Store(int64(k))
	s.stop(ctx, ordinal)
	restart()
	pod := s.schedule(ctx, ordinal, to)
	p := sandbox(ctx, to, pod, s.network, "eth0")
	for p.TryAdd(ctx) != nil {
		Expect(ctx.Err()).To(Succeed())
		dels(ctx, p)
		restart()
		p = sandbox(ctx, to, pod, s.network, "eth0")
	}
	if c.fuse.Swap(-1) <= 0 && !killed {
		restart()
	}
	Expect(p.Attached()).To(Succeed())
	s.started(ctx, ordinal, p)
	return killed
}

// setNode sets the condition Ready and the taints of a node.
func setNode(ctx context.Context, n *lab.Node, ready corev1.ConditionStatus, taints ...corev1.Taint) {
	GinkgoHelper()
	nodes := c.Core.CoreV1().Nodes()
	object := must(nodes.Get(ctx, n.Name, metav1.GetOptions{}))
	object.Status.Conditions[0].Status = ready
	object = must(nodes.UpdateStatus(ctx, object, metav1.UpdateOptions{}))
	object.Spec.Taints = taints
	must(nodes.Update(ctx, object, metav1.UpdateOptions{}))
}
