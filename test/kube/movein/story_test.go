// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// residents are the pods that live through a whole move, and their packets.
type residents struct {
	pods    []*pod // node after node, in turns
	streams traffic.Streams
}

// settle starts pods on all nodes. Each pod sends to a pod on the next node, each node to a pod on another
// node, and one pod to the outside.
func (c *cluster) settle(podsPerNode int) (r residents) {
	GinkgoHelper()
	for range podsPerNode {
		for _, n := range c.nodes {
			r.pods = append(r.pods, n.addPod())
		}
	}
	paths := []traffic.Path{traffic.Between(r.pods[0].Netns, c.Outside.IPs)}
	for i, p := range r.pods {
		next := r.pods[(i+1)%len(r.pods)]
		if paths = append(paths, traffic.Between(p.Netns, next.IPs)); i < len(c.nodes) && c.flannel != nil {
			paths = append(paths, traffic.Between(p.node.Netns, next.IPs))
		}
	}
	r.streams = traffic.StartOf(c.ctx, fixture.Flow{Interval: byForm(10*time.Millisecond, 40*time.Millisecond)}, paths...)
	return r
}

// areUndisturbed checks that each pod has its first sandbox, with its first addresses, and has lost no packet.
func (r residents) areUndisturbed() {
	GinkgoHelper()
	c := r.pods[0].node.c
	for _, p := range r.pods {
		var has []netip.Addr
		for _, prefix := range must(p.Addrs("eth0")) {
			has = append(has, prefix.Addr())
		}
		Expect(has).To(ConsistOf(p.IPs))
		object := must(c.Core.CoreV1().Pods(p.sandbox.Namespace).Get(c.ctx, p.sandbox.Pod, metav1.GetOptions{}))
		Expect(object.DeletionTimestamp).To(BeNil())
		Expect(object.UID).To(BeEquivalentTo(p.sandbox.UID))
	}
	AddReportEntry("figures", fmt.Sprintf("%d nodes, %d pods: addresses changed 0, pods restarted 0", len(c.nodes), len(r.pods)))
	r.streams.LostNothing(c.ctx)
}

// reachesAll checks that a pod and the residents reach each other without NAT, and that the pod reaches the outside.
func (p *pod) reachesAll(r residents) {
	GinkgoHelper()
	c := p.node.c
	for _, old := range r.pods[:min(len(r.pods), len(c.nodes))] {
		Expect(traffic.Between(p.Netns, old.IPs).Works(c.ctx)).To(Equal(p.IPs))
		Expect(traffic.Between(old.Netns, p.IPs).Works(c.ctx)).To(Equal(old.IPs))
	}
	Expect(traffic.Between(p.Netns, c.Outside.IPs).Works(c.ctx)).To(Equal(p.node.IPs))
}

// visitors are pods that come and go.
type visitors struct {
	c      *cluster
	random *rand.Rand
	pods   []*pod
}

// turn starts a pod on a node, if an allocator serves it, and ends an earlier one.
func (v *visitors) turn(n *node) {
	if p, err := n.tryPod(); err == nil {
		v.pods = append(v.pods, p)
	}
	if i := slices.IndexFunc(v.pods, func(p *pod) bool { return p.node == n }); i >= 0 && i < len(v.pods)-1 {
		v.pods[i].remove()
		v.pods = slices.Delete(v.pods, i, i+1)
	}
}

func (c *cluster) newVisitors(stream uint64) *visitors {
	v := &visitors{c: c, random: rand.New(rand.NewPCG(uint64(GinkgoRandomSeed()), stream))}
	DeferCleanup(func() {
		for _, p := range v.pods {
			p.stopEcho()
		}
	})
	return v
}

// during lets pods come and go while fn runs.
func (v *visitors) during(fn func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer GinkgoRecover()
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
				v.turn(v.c.nodes[v.random.IntN(len(v.c.nodes))])
			}
		}
	}()
	defer func() {
		close(stop)
		<-stopped
	}()
	fn()
}

// state tells the steps of a node's move apart.
func (n *node) state() string {
	last, err := os.Stat(n.path("networks", flannelNetwork, "last_reserved_ip.0"))
	return fmt.Sprint(must(filepath.Glob(n.path("10-*"))), err == nil && last.IsDir(), n.flanneld.Load() == nil)
}

func (c *cluster) count(kind string) int {
	GinkgoHelper()
	return len(must(c.Kinds.Resource(v1alpha1.Resource(kind)).List(c.ctx, metav1.ListOptions{})).Items)
}

// hasNothingOfAMove checks that a rollback has removed all objects.
func (c *cluster) hasNothingOfAMove() {
	GinkgoHelper()
	for _, kind := range []string{v1alpha1.KindPool, v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindReservation} {
		Expect(c.count(kind)).To(BeZero(), kind)
	}
}

const statefulSet = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: none}]}}}}`

var _ = Describe("A cluster with Flannel", Ordered, func() {
	var (
		c            *cluster
		old          residents
		steady, each *visitors
		kills        int
	)
	hasSettingsOfBefore := And(ContainSubstring(`"maxBlocksPerHost":7`), Not(ContainSubstring(`"strictAffinity":true`)), Not(ContainSubstring(`"autoAllocateBlocks":false`)))
	all := func(state string) []string { return slices.Repeat([]string{state}, len(c.nodes)) }
	// interrupted runs a command with a kill after each write. Pods come and go in each state of a node. If they
	// did so after every kill, a task would find new addresses to record for ever.
	interrupted := func(args ...string) {
		GinkgoHelper()
		seen := map[*node]string{}
		kills += c.interrupted(func() {
			c.isSafe(flannelNetwork)
			for _, n := range c.nodes {
				if state := n.state(); state != seen[n] {
					seen[n] = state
					each.turn(n)
				}
			}
		}, append([]string{"flannel"}, args...)...)
	}

	BeforeAll(func() {
		c = newCluster(fixture.IPv4)
		c.installFlannel("nft", nil)
		for range byForm(3, 5) {
			c.addFlannelNode()
		}
		old, steady, each = c.settle(byForm(3, 20)), c.newVisitors(1), c.newVisitors(2)
		Expect(c.Operator.Apply(c.ctx, lab.Configuration("maxBlocksPerHost: 7"))).To(Succeed())
	})

	It("changes nothing in a dry run", func() {
		Expect(c.changesOf("migrate", "flannel", "--dry-run")).To(BeEmpty())
		Expect(c.states("flannel")).To(Equal(all("waiting")))
		c.isClean(flannelNetwork)
	})

	It("moves one node, and gives every waiting node a block with an allocation (X1, X4, X7, X24)", func() {
		interrupted("--node", "node-b")
		Expect(c.states("flannel")[:3]).To(Equal([]string{"waiting", "moved", "waiting"}))
		for _, n := range c.nodes {
			Expect(must(c.Operator.Allocations(c.ctx))).To(ContainElement(And(
				HaveField("Address", n.subnets[0].Addr()), HaveField("Node", n.Name), HaveField("Affinity", "host:"+n.Name),
			)))
			n.addPod().reachesAll(old)
		}
	})

	It("lets neither the agent nor check take a waiting node's pods for Allod's", func() {
		waiting := c.nodes[0]
		waiting.restartAgent()
		Expect(must(c.Operator.Allocations(c.ctx))).NotTo(ContainElement(And(HaveField("Node", waiting.Name), HaveField("Type", "workload"))))
		Expect(must(c.admin().Must(c.ctx, "", "check"))).To(ContainSubstring("migration state unknown: node-a, node-c"))
		Expect(must(c.Operator.Must(c.ctx, "", "check"))).To(ContainSubstring("the side of flannel was not compared"))
	})

	It("rolls back half-way, and restores the settings (X10, X15)", func() {
		steady.during(func() { c.migrate("flannel", "--node", "node-c") })
		interrupted("--rollback")
		Expect(c.states("flannel")).To(Equal(all("waiting")))
		c.hasNothingOfAMove()
		Expect(must(c.Server.Kubectl(c.ctx, "get", "ipamconfiguration", "default", "-o", "jsonpath={.metadata.annotations}{.spec}"))).To(
			And(hasSettingsOfBefore, Not(ContainSubstring("move-"))))
		c.isClean(flannelNetwork)
		c.nodes[1].addPod().reachesAll(old)
	})

	It("moves all nodes, and then has nothing to write (X9, X14)", func() {
		if *exhaustive {
			interrupted()
		} else {
			steady.during(func() { c.migrate("flannel") })
		}
		Expect(c.states("flannel")).To(Equal(all("moved")))
		c.migrate("flannel") // for pods that have ended between the closing and the switch
		c.isClean(flannelNetwork)
		Expect(c.changesOf("migrate", "flannel")).To(BeEmpty())
		Expect(c.nodes[0].network().Name).To(Equal(flannelNetwork))
	})

	It("finishes one node, which goes on reaching the others", func() {
		interrupted("--finish", "--node", "node-b")
		Expect(c.nodes[1].sh("ip -brief link")).To(And(ContainSubstring("allod-vxlan"), Not(ContainSubstring("flannel"))))
		Expect(c.nodes[0].sh("ip -brief link")).To(And(ContainSubstring("flannel.1"), Not(ContainSubstring("allod-vxlan"))))
		c.nodes[1].addPod().reachesAll(old)
		Expect(c.refused("flannel", "--rollback")).To(ContainSubstring("its finish has begun"))
	})

	It("finishes, and removes Flannel (X2, X3, X16)", func() {
		interrupted("--finish")
		Expect(c.states("flannel")).To(Equal(all("finished")))
		for _, n := range c.nodes {
			n.hasNoFlannel()
			n.addPod().reachesAll(old)
			Expect(n.TunnelIPs()).To(ConsistOf(n.subnets[0].Addr()))
		}
		Expect(old.pods[0].node.path("kept", old.pods[0].sandbox.ContainerID)).To(BeAnExistingFile())
		c.isClean(flannelNetwork)
		Expect(must(c.Operator.Must(c.ctx, "", "check"))).To(HavePrefix("0 problems, 0 notices"))
		Expect(c.changesOf("migrate", "flannel", "--finish")).To(BeEmpty())
		Expect(c.changesOf("migrate", "flannel")).To(BeEmpty())
		Expect(must(c.Core.CoreV1().Pods("").List(c.ctx, metav1.ListOptions{LabelSelector: ofMoves})).Items).To(BeEmpty())
	})

	It("leaves the settings as it found them, so a sticky pod on a small range of a LAN moves between nodes", func() {
		Expect(must(c.Server.Kubectl(c.ctx, "get", "ipamconfiguration", "default", "-o", "jsonpath={.spec}"))).To(hasSettingsOfBefore)
		Expect(c.Operator.Apply(c.ctx, lab.Pool("lan", "10.70.0.0/24", "assignmentMode: Manual, ranges: [{addresses: [10.70.0.100-10.70.0.120]}]"))).To(Succeed())
		Expect(c.Server.Apply(c.ctx, []byte(statefulSet))).To(Succeed())
		set := must(c.Core.AppsV1().StatefulSets(lab.Namespace).Get(c.ctx, "db", metav1.GetOptions{}))
		var first fixture.IPs
		for _, n := range c.nodes {
			p := must(n.NewPod(c.ctx, metav1.ObjectMeta{
				Name: "db-0", GenerateName: "db-", Annotations: map[string]string{"ipam.allod.io/networks": `{"lan": {"sticky": "Retain"}}`},
				OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))},
			}))
			Expect(p.Use(lab.Network{
				Name: "lan", Main: fixture.Object{"type": "bridge", "bridge": "lan0"}, IPAM: fixture.Object{"ipv4Pools": []string{"lan"}, "routes": []string{}},
			}, "net1")).To(Succeed())
			Expect(p.Add(c.ctx)).To(Succeed())
			if first == nil {
				first = p.IPs
			}
			Expect(p.IPs).To(And(HaveLen(1), Equal(first)), n.Name)
			Expect(p.Delete(c.ctx)).To(Succeed())
		}
	})

	It("has changed no address, restarted no pod and lost no packet", func() {
		AddReportEntry("figures", fmt.Sprintf("%d kills", kills))
		old.areUndisturbed()
	})

	It("serves a new node with Allod's own network, and a split pool (X8)", func() {
		n := c.addNode()
		p := must(n.AddPod(c.ctx, "native"))
		Expect(traffic.Between(p.Netns, old.pods[0].IPs).Works(c.ctx)).To(Equal(p.IPs))
		must(c.Operator.Must(c.ctx, "", "split", "ippool/flannel-10.244.0.0-16", "--into", "2"))
		c.nodes[0].addPod().reachesAll(residents{pods: old.pods[:3]})
	})
})
