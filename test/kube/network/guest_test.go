// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// bootGuest returns a namespace that plays the guest of l, with KubeVirt's binding bridge. It answers
// probes at its IPv4 address.
func (l launcher) bootGuest(ctx context.Context) fixture.Station {
	GinkgoHelper()
	guest := must(l.Node.Sandbox(ctx, &metav1.ObjectMeta{Name: "guest"})).Station
	guest.IPs = fixture.IPs{must(virt.BootGuest(ctx, l.Netns, guest.Netns))}
	DeferCleanup(must(guest.Echo(guest.IPs...)))
	return guest
}

// configureIPv6 gives a guest the IPv6 address of its launcher, as docs/kubevirt.md tells users to.
func (l launcher) configureIPv6(ctx context.Context, guest fixture.Station) {
	GinkgoHelper()
	gateway := podRanges[fixture.IPv6].Addr().Next()
	must(guest.Run(ctx, `ip address add $1/128 dev eth0; ip route add default via $2 dev eth0 onlink`, l.IP(fixture.IPv6).String(), gateway.String()))
}

// exchangePackets checks that a guest and a pod can each start a conversation, without NAT.
func exchangePackets(ctx context.Context, guest fixture.Station, pod *lab.Pod) {
	GinkgoHelper()
	podIPs := fixture.IPs{pod.IP(fixture.IPv4)}
	Expect(traffic.Between(guest.Netns, podIPs).Works(ctx)).To(Equal(guest.IPs))
	Expect(traffic.Between(pod.Netns, guest.IPs).Works(ctx)).To(Equal(podIPs))
}

var _ = Describe("a KubeVirt guest behind a bridge exchanges packets with pods", Ordered, ContinueOnFailure, func() {
	var (
		site    cluster
		k       *virt.KubeVirt
		a       *lab.Node
		clients []*lab.Pod
		serial  int
	)
	BeforeAll(func(ctx SpecContext) {
		site = newCluster(ctx)
		k = must(virt.Install(ctx, site.Server))
		a = site.node(ctx, "node-a")
		for _, n := range []*lab.Node{a, site.node(ctx, "node-b")} {
			clients = append(clients, must(n.AddPod(ctx, "client-"+n.Name)))
		}
		upperHalf := netip.MustParseAddr("10.64.200.9")
		clients = append(clients, must(a.AddPod(ctx, "client-upper-half", upperHalf)))
	})
	BeforeEach(func() { serial++ })

	checkNewGuest := func(ctx context.Context) {
		GinkgoHelper()
		v := startVM(ctx, k, fmt.Sprint("vm-", serial), a)
		Expect(v.source.Check(ctx)).To(Succeed())
		guest := v.source.bootGuest(ctx)
		for _, client := range clients {
			exchangePackets(ctx, guest, client)
		}
	}

	It("on its own node and on another one", func(ctx SpecContext) { checkNewGuest(ctx) })

	It("after a migration and a new DHCP lease", func(ctx SpecContext) {
		v := startVM(ctx, k, "migrated", a)
		v.addTarget(ctx, site.Nodes[1])
		v.switchOver(ctx)
		v.complete(ctx)
		guest := v.source.bootGuest(ctx)
		for _, client := range clients {
			exchangePackets(ctx, guest, client)
		}
	})

	ptp := lab.PodNetwork.Main
	DescribeTable("on a network of its own", func(ctx SpecContext, poolSpec string, main, ipam fixture.Object) {
		name := fmt.Sprint("net-", serial)
		site.apply(ctx, apiserver.Manifest(v1alpha1.KindPool, name, "assignmentMode: Manual, "+poolSpec))
		network := lab.Network{Name: name, Main: main, IPAM: fixture.Merge(fixture.Object{"families": []string{"IPv4"}, "ipv4Pools": []string{name}}, ipam)}
		var pair []launcher // the second one stays without a guest, and is the pod
		for _, role := range []string{"guest", "pod"} {
			object := must(must(k.CreateVM(ctx, lab.Namespace, name+"-"+role)).Start(ctx, a.Name))
			l := launcher{Pod: must(a.Sandbox(ctx, object))}
			Expect(l.Use(network, "eth0")).To(Succeed())
			Eventually(ctx, l.TryAdd).Should(Succeed(), "the agent may not know the pool yet")
			Expect(l.Attached()).To(Succeed())
			Expect(l.Check(ctx)).To(Succeed())
			pair = append(pair, l)
		}
		exchangePackets(ctx, pair[0].bootGuest(ctx), pair[1].Pod)
	},
		Entry("without routes", "cidr: 10.70.0.0/20, gateway: 10.70.15.254", ptp, fixture.Object{"routes": []string{}}),
		Entry("with routes to its subnet and to a half", "cidr: 10.71.0.0/24, gateway: 10.71.0.1", ptp,
			fixture.Object{"routes": []fixture.Object{{"dst": "10.71.0.0/24"}, {"dst": "10.71.0.0/25"}, {"dst": "10.71.0.128/25", "table": 7}}}),
		Entry("with mask block and gateway first", "cidr: 10.72.0.0/16, gateway: first", ptp, fixture.Object{"mask": "block"}),
		Entry("with mask block and gateway second", "cidr: 10.73.0.0/16, gateway: second", ptp, fixture.Object{"mask": "block"}),
		Entry("in a /30", "cidr: 10.74.0.0/30, blockSize: 30, gateway: 10.74.0.0", ptp, nil),
		Entry("on a segment whose gateway does not answer", "cidr: 10.75.0.0/24, gateway: 10.75.0.1", fixture.Object{"type": "bridge", "bridge": "lan"}, nil),
	)

	It("in direct mode", func(ctx SpecContext) {
		a.Agent.Kill()
		DeferCleanup(a.StartAgent)
		checkNewGuest(ctx)
	})

	It("without persistence", func(ctx SpecContext) {
		site.apply(ctx, lab.Configuration("nodeNetwork: Enabled, kubeVirtVMAddressPersistence: Disabled"))
		a.Agent.Kill() // nothing shows when its watch has delivered the change
		Expect(a.StartAgent(ctx)).To(Succeed())
		checkNewGuest(ctx)
	})
})
