// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

var _ = fromFirstRelease && Describe("A cluster with records that only today's version writes, under load,", Ordered, func() {
	var (
		c       *cluster
		a, b    *lab.Node
		db      [4]*pod
		earlier *pod // had the addresses of db[0] before
		vms     [2]vm
		service = map[string]netip.Addr{}
	)
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx, today)
		a, b = c.Nodes[0], c.Nodes[1]
		kubevirt := must(virt.Install(ctx, c.Server))
		c.apply(ctx, statefulSet+apiserver.Manifest(v1alpha1.KindPool, "services", "cidr: 10.70.0.0/28, allowedUses: [LoadBalancer]"))
		earlier = c.startSticky(ctx, a, 0)
		Expect(c.end(ctx, earlier)).To(Succeed())
		for i := range db {
			db[i] = c.startSticky(ctx, a, i)
		}
		Expect(db[0].IPs).To(Equal(earlier.IPs))
		for _, retained := range []*pod{db[1], db[3]} {
			Expect(c.end(ctx, retained)).To(Succeed())
		}
		for i, name := range []string{"runs", "stops"} {
			vms[i] = c.startVM(ctx, b, must(kubevirt.CreateVM(ctx, lab.Namespace, name)))
		}
		for _, name := range []string{"stays", "goes"} {
			c.createService(ctx, name)
			service[name] = c.serviceAddress(ctx, name)
			c.keep(block.LoadBalancer, service[name])
		}
		c.startLoad(ctx)
	})

	// allStreams also has packets to a sticky pod and a VM, which only the tunnel carries.
	allStreams := func(ctx context.Context) traffic.Streams {
		from := c.steady[2].Netns
		return append(c.streams(ctx), traffic.StartOf(ctx, flow, traffic.Between(from, db[0].IPs), traffic.Between(from, vms[0].launcher.IPs))...)
	}

	It("loses no packet when the network between nodes is turned on", func(ctx SpecContext) {
		streams := c.streams(ctx)
		c.turnNetworkOn(ctx)
		streams.LostNothing(ctx)
	})

	It("loses no address and no packet in a downgrade without any preparation", func(ctx SpecContext) {
		streams := allStreams(ctx)
		c.changeTo(ctx, released, collectorFirst)
		streams.LostNothing(ctx)
		c.load.report()
	})

	It("loses only the sticky addresses of a pod that ends under the released version", func(ctx SpecContext) {
		c.drop(block.Sticky, db[2].IPs...)
		Expect(c.end(ctx, db[2])).To(Succeed())
		Expect(earlier.Del(ctx)).To(Succeed(), "a repeated DEL, for addresses that the next pod uses")
		c.stopVM(ctx, vms[1])
		Expect(c.Core.CoreV1().Services(lab.Namespace).Delete(ctx, "goes", metav1.DeleteOptions{})).To(Succeed())
		c.createService(ctx, "comes")

		By("starting a pod with the annotation, and without it")
		refused := c.member(ctx, b, 3, sticky)
		Expect(c.tryStart(ctx, b, refused)).Error().To(MatchError(ContainSubstring("ipam.allod.io/sticky")))
		Expect(c.Server.DeletePod(ctx, lab.Namespace, refused.Name)).To(Succeed())
		c.start(ctx, b, c.member(ctx, b, 3, nil))
		c.judge(ctx)
	})

	It("gives kept addresses to their owners again after an upgrade, and releases the others", func(ctx SpecContext) {
		streams := allStreams(ctx)
		c.applyManifests(ctx, today)
		c.replaceAgents(ctx, today)
		c.drop(block.Sticky, db[3].IPs...)
		c.drop(block.LoadBalancer, service["goes"])
		c.replaceCollector(ctx, today)
		c.keep(block.LoadBalancer, c.serviceAddress(ctx, "comes"))
		c.judge(ctx)

		Expect(c.serviceAddress(ctx, "stays")).To(Equal(service["stays"]))
		Expect(c.startSticky(ctx, b, 1).IPs).To(Equal(db[1].IPs), "addresses of the sticky pod on another node")
		Expect(c.startVM(ctx, a, vms[1].VM).launcher.IPs).To(Equal(vms[1].launcher.IPs), "addresses of the VM on another node")
		for _, moved := range []*pod{db[1], vms[1].launcher} {
			traffic.Between(c.steady[2].Netns, moved.IPs).Works(ctx)
		}
		c.judge(ctx)
		streams.LostNothing(ctx)
		c.load.report()
	})

	It("loses no packet and leaves no tunnel in a downgrade by the manual", func(ctx SpecContext) {
		streams := c.streams(ctx)
		c.turnNetworkOff(ctx)
		Expect(c.follow(ctx, "spec.gateway")).To(BeEmpty(), "pools with the gateway second")
		c.changeTo(ctx, released, agentsFirst)
		for _, n := range c.Nodes {
			Expect(n.Run(ctx, "ip -o link; nft list tables")).NotTo(ContainSubstring("allod-vxlan"), "links of %s", n.Name)
			Expect(n.Run(ctx, "nft list tables; ip -4 route show proto 108; ip -6 route show proto 108")).To(BeEmpty(), "tables and routes of %s", n.Name)
		}
		streams.LostNothing(ctx)
		c.load.report()
	})
})
