// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"fmt"
	"os"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
)

var _ = Describe("Flannel", func() {
	It("with two families and nftables gets one pool a range, and a node that joins midway is moved too", func() {
		c := newCluster()
		c.installFlannel("nft", fixture.Object{"EnableIPv6": true, "IPv6Network": "fd00:244::/56", "EnableNFTables": true})
		c.addFlannelNode()
		c.addFlannelNode()
		old := c.settle(2)
		c.migrate("flannel")
		Expect(c.count(v1alpha1.KindPool)).To(Equal(4))

		late := c.addFlannelNode()
		old.pods = append(old.pods[:2], late.addPod())
		Expect(c.states("flannel")).To(Equal([]string{"moved", "moved", "waiting"}))
		Expect(c.refused("flannel", "--finish")).To(ContainSubstring("it is not moved, but waiting"))
		c.migrate("flannel")

		c.migrate("flannel", "--finish", "--node", "node-a")
		c.nodes[0].addPod().reachesAll(old)
		Expect(c.migrate("flannel", "--finish")).To(ContainSubstring("add a pool with vxlanMode for nodes that join later"))
		for _, n := range c.nodes {
			n.hasNoFlannel()
			n.addPod().reachesAll(old)
		}
		c.isClean(flannelNetwork)
		old.areUndisturbed()
	})

	It("with host-gw and iptables-legacy keeps its direct routes (X2)", func() {
		c := newCluster(fixture.IPv4)
		Expect(c.CarryPods(c.ctx, true)).To(Succeed())
		c.installFlannel("legacy", fixture.Object{"Backend": fixture.Object{"Type": "host-gw"}})
		a, b := c.addFlannelNode(), c.addFlannelNode()
		old := c.settle(1)
		c.migrate("flannel")
		Expect(a.sh("iptables-legacy-save")).To(ContainSubstring("FLANNEL-POSTRTG"))
		c.migrate("flannel", "--finish")
		for _, n := range c.nodes {
			n.hasNoFlannel()
			n.addPod().reachesAll(old)
		}
		Expect(a.sh("ip route get $1", old.pods[1].IPs[0].String())).To(ContainSubstring("via %s dev eth0", b.IPs[0]))
		old.areUndisturbed()
	})

	It("and a finished node in another subnet reach each other after that node has lost its links, as in a boot", func() {
		c := newCluster(fixture.IPv4)
		c.installFlannel("nft", fixture.Object{"Backend": fixture.Object{"Type": "vxlan", "VNI": 7, "Port": 8475}})
		a := c.addFlannelNode()
		c.subnet = fixture.SecondSubnet // so that node-a accepts the packets of node-b only because of its endpoint
		b := c.addFlannelNode()
		here, there := a.addPod(), b.addPod()
		c.migrate("flannel")

		By("a restart of Flannel's pod, which writes its network configuration again")
		b.stopFlannel()
		b.startFlannel()
		b.addPod()
		c.isClean(flannelNetwork)

		c.migrate("flannel", "--finish", "--node", "node-a")
		a.Agent.Kill()
		a.sh("ip link delete allod-vxlan")
		Expect(os.Remove(a.path("flannel/subnet.env"))).To(Succeed())
		a.restartAgent()
		Expect(traffic.Between(here.Netns, there.IPs).Works(c.ctx)).To(Equal(here.IPs))
		Expect(traffic.Between(there.Netns, a.addPod().IPs).Works(c.ctx)).To(Equal(there.IPs))

		By("a node that joins meanwhile, and gets no Flannel")
		c.addNode()
		Expect(c.states("flannel")).To(Equal([]string{"moved", "moved", "unknown"}))

		By("a DaemonSet that is deleted too early")
		Expect(c.Core.AppsV1().DaemonSets(c.flannel.set.Namespace).Delete(c.ctx, c.flannel.set.Name, metav1.DeleteOptions{})).To(Succeed())
		b.stopFlannel()
		Expect(c.migrate("flannel", "--finish")).To(ContainSubstring("node-c: it has joined after the finish began"))
		a.hasNoFlannel()
		Expect(c.states("flannel")).To(HaveEach("finished"))
	})

	It("on a single node stops at a probe without an answer, also in the next run (X5, X7)", func() {
		c := newCluster(fixture.IPv4)
		c.probeTimeout = "1s"
		c.installFlannel("nft", nil)
		n := c.addFlannelNode()
		deaf := n.addPod()
		must(deaf.Run(c.ctx, "nft 'add table ip t; add chain ip t in { type filter hook input priority 0; policy drop; }'"))
		for range 2 {
			Expect(c.refused("flannel")).To(ContainSubstring("no answer from %s", deaf.IPs[0]))
		}
		c.migrate("flannel", "--no-probe")
		c.migrate("flannel", "--finish", "--no-probe")
		n.hasNoFlannel()
	})
})

const ownNetwork = "pods"

// addHostLocalNode adds a node whose pods have ptp and host-local, with routes that the operator keeps.
func (c *cluster) addHostLocalNode() *node {
	GinkgoHelper()
	n := c.addNode()
	v4, v6 := n.subnets[0], n.subnets[1]
	n.write("20-pods.conflist", fmt.Sprintf(`{"cniVersion": "1.0.0", "name": %q, "plugins": [{"type": "ptp", "ipMasq": false, "ipam": {
		"type": "host-local", "dataDir": %q, "routes": [{"dst": "0.0.0.0/0"}, {"dst": "::/0"}],
		"ranges": [[{"subnet": %q, "rangeStart": "10.244.%[5]d.100", "rangeEnd": "10.244.%[5]d.199"}], [{"subnet": %[4]q}]]}}]}`,
		ownNetwork, n.path("networks"), v4, v6, v4.Addr().As4()[2]))
	for _, other := range c.nodes[:len(c.nodes)-1] {
		for i := range n.subnets {
			n.sh("ip route add $1 via $2", other.subnets[i].String(), other.IPs[i].String())
			other.sh("ip route add $1 via $2", n.subnets[i].String(), n.IPs[i].String())
		}
	}
	return n
}

var _ = Describe("host-local", func() {
	It("under CRI-O is not collected, and a rollback writes a lease only for the sandboxes that run", func() {
		c := newCluster()
		Expect(c.CarryPods(c.ctx, true)).To(Succeed())
		n := c.addHostLocalNode()
		n.likeCRIO = true
		runtime := []byte(`{"status": {"nodeInfo": {"containerRuntimeVersion": "cri-o://1.34.0"}}}`)
		must(c.Core.CoreV1().Nodes().Patch(c.ctx, n.Name, types.MergePatchType, runtime, metav1.PatchOptions{}, "status"))
		deleted, forced := n.addPod(), n.addPod()
		c.migrate("host-local")
		Expect(n.network().DisableGC).To(BeTrue())

		deleted.remove()
		n.cri.addStopped(deleted.sandbox)
		c.deletePod(forced.sandbox.Namespace, forced.sandbox.Pod)
		c.migrate("host-local", "--rollback")
		Expect(n.leases(ownNetwork)).To(And(HaveLen(len(forced.IPs)), HaveEach(HaveField("ContainerID", forced.sandbox.ContainerID))))

		forced.detach()
		c.migrate("host-local")
		Expect(c.migrate("host-local", "--finish")).To(ContainSubstring("is finished"))
		c.isClean(ownNetwork)
	})

	It("on a cluster moves, goes back and finishes while pods come and go, also if a DEL has the configuration of its ADD (X16)", func() {
		c := newCluster()
		Expect(c.CarryPods(c.ctx, true)).To(Succeed())
		a, b := c.addHostLocalNode(), c.addHostLocalNode()
		b.likeCRIO = true
		here, there, early := a.addPod(), b.addPod(), b.addPod()
		streams := traffic.Start(c.ctx, traffic.Between(here.Netns, there.IPs))
		guests := c.newVisitors(1)

		guests.during(func() { c.migrate("host-local") })
		c.isSafe(ownNetwork)
		Expect(os.ReadFile(b.path("20-pods-moved.conflist"))).To(And(ContainSubstring(`"host-local-10.244.1.0-24/pods"`), ContainSubstring(`"host-local-fd00-244-0-1---64"`)))
		brief := b.addPod()
		guests.during(func() { c.migrate("host-local", "--rollback") })
		c.isSafe(ownNetwork)
		c.hasNothingOfAMove()
		Expect(c.count(v1alpha1.KindConfiguration)).To(BeZero())

		By("a DEL that goes to Allod after the rollback, whose file a later rollback removes")
		age := func() {
			for _, n := range c.nodes {
				n.sh(`find "$1" -type f -exec touch -d '1 hour ago' {} +`, n.path("networks"))
			}
		}
		brief.remove()
		Expect(c.faults(ownNetwork).Leaks).NotTo(BeEmpty())
		age()
		c.migrate("host-local", "--rollback")
		Expect(b.leases(ownNetwork)).NotTo(ContainElement(HaveField("ContainerID", brief.sandbox.ContainerID)))
		c.isSafe(ownNetwork)

		By("a young file without a sandbox (X11)")
		b.write("networks/pods/10.244.1.199", "starting\r\neth0")
		guests.during(func() { c.migrate("host-local") })
		Expect(c.refused("host-local", "--finish")).To(ContainSubstring("the runtime does not know the owner of a recorded address"))
		age()
		Expect(c.migrate("host-local", "--finish")).To(ContainSubstring("is finished"))
		Expect(b.path("20-pods.conflist")).NotTo(BeAnExistingFile())
		Expect(c.states("host-local")).To(Equal([]string{"finished", "finished"}))
		c.isClean(ownNetwork)

		born := a.addPod()
		Expect(born.IPs[0].As4()[3]).To(BeNumerically("~", 150, 50), "rangeStart and rangeEnd")
		Expect(traffic.Between(born.Netns, there.IPs).Works(c.ctx)).To(Equal(born.IPs))
		streams.LostNothing(c.ctx)

		By("a DEL that goes to host-local, which leaves the address to the sweep and the collector")
		early.remove()
		Expect(must(c.Operator.Must(c.ctx, "", "release", early.IPs[0].String(), early.IPs[1].String()))).To(ContainSubstring("released"), "their rule calls it leaked")
		c.isClean(ownNetwork)
	})
})
