// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// secondaryNetworks has the owners on secondary networks: pods in a range, in a widened pool and in
// address spaces, a VM in an address space, a stranger, and devices. All are on one node.
type secondaryNetworks struct {
	c    *cluster
	node *lab.Node

	pods         []*lab.Pod // in the default address space
	blue, red    *lab.Pod
	vm           *virt.VM
	launcher     *lab.Pod
	kept, queued device
}

const strangerMAC = "02:00:00:00:00:01"

var strangerIP = netip.MustParseAddr("10.76.0.2")

// startSecondaryNetworks has the released version give addresses to all these owners.
func (c *cluster) startSecondaryNetworks(ctx context.Context, kubevirt *virt.KubeVirt) *secondaryNetworks {
	GinkgoHelper()
	n := c.Nodes[2]
	s := &secondaryNetworks{c: c, node: n}
	c.agentArgs[n] = append(c.agentArgs[n], "--dranet-socket", webhookSocket(n))
	Expect(n.Agent.Stop()).To(Succeed())
	c.startAgent(ctx, n, released)
	c.apply(ctx, lan+lab.Pool("widened", "10.75.0.0/25", "assignmentMode: Manual")+lab.Pool("refused", "10.98.0.0/24", "assignmentMode: Manual")+
		lab.Pool("probed", "10.76.0.0/28", "blockSize: 28, assignmentMode: Manual")+
		apiserver.Manifest(v1alpha1.KindReservation, "in-blue", "addressSpace: blue, reservedCIDRs: [10.73.0.240/28]"))
	for _, space := range []string{"blue", "red"} {
		c.apply(ctx, lab.Pool(space, cidrOfSpaces.String(), "blockSize: 24, assignmentMode: Manual, allowedUses: [Workload], addressSpace: "+space))
	}
	for _, pool := range []string{"lan", "widened", "refused", "probed", "blue", "red"} {
		Eventually(ctx, c.reasonOf).WithArguments(pool).Should(Equal("OK"), "pool %s", pool)
	}
	join := func(network lab.Network) *lab.Pod {
		GinkgoHelper()
		p := c.join(ctx, n, network)
		c.ledger.Added(p.CNI(), p.IPs...)
		s.pods = append(s.pods, p)
		return p
	}

	By("using a range and two address spaces")
	join(networkWith("db", fixture.Object{"ipv4Pools": []string{"lan/db"}}))
	s.blue, s.red = c.join(ctx, n, inBlue), c.join(ctx, n, inRed)
	Expect(s.blue.IPs).To(Equal(s.red.IPs))
	s.vm = must(kubevirt.CreateVM(ctx, lab.Namespace, "tenant"))
	s.launcher = launchVM(ctx, n, s.vm, inBlue, "eth0")

	By("widening a pool, and asking for a CIDR with which another would overlap the pool spare")
	join(networkWith("widened", fixture.Object{"ipv4Pools": []string{"10.75.0.0/25"}}))
	c.run(ctx, `kubectl patch ippools.ipam.allod.io widened --type merge -p '{"spec":{"cidr":"10.75.0.0/24"}}'`)
	c.run(ctx, `kubectl patch ippools.ipam.allod.io refused --type merge -p '{"spec":{"cidr":"10.98.0.0/15"}}'`)
	Eventually(ctx, c.run).WithArguments("kubectl get ippools.ipam.allod.io widened -o jsonpath={.status.activeCIDR}").Should(Equal("10.75.0.0/24"))
	Eventually(ctx, c.run).WithArguments(`kubectl get ippools.ipam.allod.io refused -o jsonpath='{.status.conditions[?(@.type=="EditPending")].reason}'`).
		Should(Equal("CIDROverlap"))

	By("using a subnet of the node, and widening a pool of Services for pods")
	c.apply(ctx, lab.Pool("subnets", "10.78.0.0/24", "assignmentMode: Manual, nodeSubnets: true")+
		lab.Pool("shared", "10.77.0.0/25", "assignmentMode: Manual, allowedUses: [LoadBalancer]"))
	for _, pool := range []string{"subnets", "shared"} {
		Eventually(ctx, c.reasonOf).WithArguments(pool).Should(Equal("OK"), "pool %s", pool)
	}
	c.run(ctx, `kubectl patch ippools.ipam.allod.io shared --type merge -p '{"spec":{"cidr":"10.77.0.0/24","allowedUses":["Workload"],
			"ranges":[{"addresses":["10.77.0.128/25"]},{"name":"vips","addresses":["10.77.0.0/25"],"allowedUses":["LoadBalancer"]}]}}'`)
	Eventually(ctx, c.run).WithArguments("kubectl get ippools.ipam.allod.io shared -o jsonpath={.status.activeCIDR}").Should(Equal("10.77.0.0/24"))
	join(networkWith("subnets", fixture.Object{"ipv4Pools": []string{"subnets"}}))
	join(networkWith("shared", fixture.Object{"ipv4Pools": []string{"shared"}}))

	By("probing an address that a printer has")
	printer := must(c.NewNetns("printer"))
	must(c.Plug(ctx, printer, fixture.NIC{Name: "eth0", Subnet: fixture.SecondSubnet}))
	must(printer.Run(ctx, `ip link set eth0 address "$1"; ip address add "$2/28" dev eth0`, strangerMAC, strangerIP.String()))
	must(c.Plug(ctx, n.Netns, fixture.NIC{Name: "eth2", Subnet: fixture.SecondSubnet}))
	probed := networkWith("probed", fixture.Object{"ipv4Pools": []string{"probed"}, "probe": true})
	probed.Main = fixture.Object{"type": "macvlan", "master": "eth2"}
	Expect(join(probed).IPs).To(ConsistOf(strangerIP.Next()))
	c.keep(block.Foreign, strangerIP)

	By("using a pool with rangesOnly, and starting a VM whose entry in the ledger has a copy")
	c.apply(ctx, lab.Pool("office", "10.79.0.0/24", "assignmentMode: Manual, rangesOnly: true, ranges: [{addresses: [10.79.0.100-10.79.0.199]}]"))
	Eventually(ctx, c.reasonOf).WithArguments("office").Should(Equal("OK"))
	join(networkWith("office", fixture.Object{"ipv4Pools": []string{"office"}}))
	viaRouter := []fixture.Object{{"dst": "198.51.100.0/24", "gw": "10.73.0.254"}}
	onLink := networkWith("red-link", fixture.Object{"addressSpace": "red", "routes": viaRouter})
	onLink.Main = probed.Main
	launchVM(ctx, n, must(kubevirt.CreateVM(ctx, lab.Namespace, "on-link")), onLink, "net1")

	By("reserving an address for a MAC address")
	c.apply(ctx, apiserver.Manifest(v1alpha1.KindReservation, "vms", `hosts: [{name: db, mac: "02:00:00:00:10:21", addresses: [10.79.0.199]}]`))

	By("preparing two devices, and leaving a refusal in the journal")
	s.kept, s.queued = c.startDevice(ctx, n, "trainer", "lan"), c.startDevice(ctx, n, "leaver", "lan")
	Expect(c.tryJoin(ctx, n, networkWith("green", fixture.Object{"addressSpace": "green"}))).Error().To(MatchError(ContainSubstring("has no pool")))
	return s
}

// launchVM starts a VM with its only interface on a network.
func launchVM(ctx context.Context, n *lab.Node, machine *virt.VM, network lab.Network, ifName string) *lab.Pod {
	GinkgoHelper()
	p := must(n.Sandbox(ctx, must(machine.Start(ctx, n.Name))))
	Expect(p.Use(network, ifName)).To(Succeed())
	Expect(p.Add(ctx)).To(Succeed())
	return p
}

func (s *secondaryNetworks) listQueuedReleases() ([]string, error) {
	return filepath.Glob(filepath.Join(s.node.StateDir(), "dranet-releases", "*.json"))
}

func lockFileOf(n *lab.Node) string { return n.Agent.Args[slices.Index(n.Agent.Args, "--lock-file")+1] }

// queueReleaseAndCrash leaves the node without an agent, and with the release of a device in its queue. The load must
// be paused. The agent cannot get the host lock, so no write is on its way when the agent is killed.
func (s *secondaryNetworks) queueReleaseAndCrash(ctx context.Context) {
	GinkgoHelper()
	unlock := must(serve.HostLock{Path: lockFileOf(s.node)}.Exclusive(ctx))
	defer unlock()
	s.queued.release(ctx)
	s.node.Agent.Kill()
	Expect(s.listQueuedReleases()).To(HaveLen(1))
}

// completeQueuedRelease starts today's agent. The device's pod still exists, so only the queue can release its address.
func (s *secondaryNetworks) completeQueuedRelease(ctx context.Context) {
	GinkgoHelper()
	s.c.judge(ctx)
	s.c.drop(block.DRA, s.queued.prefix.Addr())
	s.c.startAgent(ctx, s.node, today)
	Eventually(ctx, s.listQueuedReleases).Should(BeEmpty())
	s.c.judge(ctx)
}

// findAndRelease has each owner find its address under today's version, and release it.
func (s *secondaryNetworks) findAndRelease(ctx context.Context) {
	GinkgoHelper()
	c := s.c
	Expect(s.kept.prepare(ctx)).To(Equal(s.kept.prefix), "address of the device")
	c.drop(block.DRA, s.kept.prefix.Addr())
	s.kept.release(ctx)

	Expect(c.Operator.Must(ctx, "", "who-has", strangerIP.String())).To(ContainSubstring(strangerMAC))
	c.drop(block.Foreign, strangerIP)
	must(c.Operator.Must(ctx, "", "release", strangerIP.String()))

	for _, p := range s.pods {
		Expect(p.Check(ctx)).To(Succeed())
		c.ledger.Ends(p.CNI())
		Expect(p.Delete(ctx)).To(Succeed())
	}
	for _, p := range []*lab.Pod{s.blue, s.red, s.launcher} {
		Expect(p.Check(ctx)).To(Succeed())
		Expect(p.Delete(ctx)).To(Succeed())
	}
	Expect(s.vm.Stop(ctx)).To(Succeed())
	Expect(launchVM(ctx, c.Nodes[0], s.vm, inBlue, "eth0").IPs).To(Equal(s.launcher.IPs), "address of the VM in an address space, on another node")
	Eventually(ctx, c.Operator.Allocations).ShouldNot(ContainElement(And(HaveField("Address", s.blue.IPs[0]), HaveField("State", fixture.Allocated))))
}
