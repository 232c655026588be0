// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/containernetworking/cni/libcni"
	types100 "github.com/containernetworking/cni/pkg/types/100"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// The manifests for the masks. With mask pool the gateway is one address of the pool on every
// node. With mask block the gateway is the first address of each block, and a node has one
// block, because a bridge can have only one IPv4 gateway.
const (
	poolMaskManifest = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: default-v4}
spec: {cidr: 10.64.0.0/16, gateway: 10.64.0.1}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: default-v6}
spec: {cidr: "fd00:64::/112", gateway: "fd00:64::1"}
`
	blockMaskManifest = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: default-v4}
spec: {cidr: 10.64.0.0/16, gateway: first}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: default-v6}
spec: {cidr: "fd00:64::/112", gateway: first}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: {name: default}
spec: {strictAffinity: true, autoAllocateBlocks: true, maxBlocksPerHost: 1}
`
)

// mainPlugin is a reference main plugin with one of its configurations.
type mainPlugin struct {
	name string
	conf object
	// shared: the plugin connects pods to a segment, and the gateway is a router on the
	// segment. The router's cable ends in up0 on the node.
	shared bool
}

var mainPlugins = []mainPlugin{
	{name: "ptp", conf: object{"type": "ptp"}},
	{name: "bridge isGateway", conf: object{"type": "bridge", "bridge": "cni0", "isGateway": true}},
	{name: "bridge plain", conf: object{"type": "bridge", "bridge": segment}, shared: true},
	{name: "macvlan", conf: object{"type": "macvlan", "master": segment, "mode": "bridge"}, shared: true},
}

// segment is a bridge of the node to which the router's cable is connected.
const segment = "lan0"

type mask struct {
	name     string
	manifest string
	bits     map[bool]int // IPv4: length of the prefix in the result
}

var masks = []mask{
	{"pool", poolMaskManifest, map[bool]int{true: 16, false: 112}},
	{"block", blockMaskManifest, map[bool]int{true: 26, false: 122}},
}

var _ = Describe("the main plugin", func() {
	// Each spec attaches two pods through a main plugin. It checks the result, the pod's addresses
	// and routes in the kernel, traffic, CHECK, and that nothing is left after DEL.
	for _, m := range mainPlugins {
		for _, k := range masks {
			for _, families := range [][]string{{"IPv4"}, {"IPv6"}, {"IPv4", "IPv6"}} {
				var labels Labels
				if k.name == "block" && len(families) == 2 { // once for each main plugin
					labels = Label(withDAD)
				}
				It(m.name+" connects two pods with mask "+k.name+" "+strings.Join(families, "+"), labels, func() {
					c := mainCase{rig: newRig(k.manifest), node: newNode(), main: m, mask: k, families: families}
					c.run()
				})
			}
		}
	}
})

var _ = DescribeTable("ptp fills a pool with pods that reach each other", func(mask, spec string, want int) {
	r, node := newRig("{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: tiny}, spec: {"+spec+"}}"), newNode()
	list := r.network("k8s-pod-network", object{"type": "ptp"}, object{"mask": mask})
	var pods []member
	for {
		name := fmt.Sprint("web-", len(pods))
		m := member{sandbox: pod(name), ns: newNetns(workspace, name)}
		m.sandbox.Netns = m.ns.Path
		var err error
		if m.result, err = node.Add(r.ctx, list, m.sandbox); err != nil {
			Expect(err).To(MatchError(ContainSubstring("broadcast address")))
			break
		}
		pods = append(pods, m)
	}
	Expect(pods).To(HaveLen(want))
	for i, from := range pods {
		for _, to := range pods[i+1:] {
			ping(from.ns, resultAddrs(to.result)[0])
		}
	}
},
	Entry("with mask pool", "pool", "cidr: 10.80.0.0/29, blockSize: 30, gateway: 10.80.0.0", 6),
	Entry("with mask block", "block", "cidr: 10.80.0.0/29, blockSize: 30, gateway: first", 4),
)

type mainCase struct {
	*rig
	node     *node
	main     mainPlugin
	mask     mask
	families []string
	list     *libcni.NetworkConfigList
	router   *fixture.Netns
}

// member is one pod of a case.
type member struct {
	sandbox fixture.Sandbox
	ns      *fixture.Netns
	result  *types100.Result
}

func (c *mainCase) run() {
	c.list = c.network("k8s-pod-network", c.main.conf, object{"families": c.families, "mask": c.mask.name})
	if c.main.shared {
		c.router = newNetns(workspace, "router")
		Expect(fixture.Cable(c.node.net, "up0", c.router, "eth0")).To(Succeed())
		Expect(c.node.net.Segment(segment, "up0")).To(Succeed())
	}
	pods := []member{c.attach("web-0"), c.attach("web-1")}
	c.counts(2*len(c.families), 0)
	for i, p := range pods {
		for _, a := range resultAddrs(pods[1-i].result) {
			Expect(resultAddrs(p.result)).NotTo(ContainElement(a), "two pods have one address: breaks INV-1")
			ping(p.ns, a)
		}
		for _, ip := range p.result.IPs {
			if c.main.shared {
				c.routerAddr(ip)
			}
			ping(p.ns, prefixOf(ip).gateway)
		}
		Expect(c.node.Check(c.ctx, c.list, p.sandbox)).To(Succeed())
	}
	for range 2 { // the second DEL finds nothing and succeeds (INV-10)
		for _, p := range pods {
			Expect(c.node.Del(c.ctx, c.list, p.sandbox)).To(Succeed())
		}
	}
	for _, p := range pods {
		_, err := p.ns.Addrs("eth0")
		Expect(err).To(HaveOccurred(), "%s still has eth0 after DEL", p.ns.Name)
	}
	c.counts(0, 0)
	c.clean()
}

// attach adds a pod. It compares the result and the kernel's state with the values that the
// pool and the mask demand.
func (c *mainCase) attach(podName string) member {
	GinkgoHelper()
	m := member{sandbox: pod(podName), ns: newNetns(workspace, podName)}
	m.sandbox.Netns = m.ns.Path
	var err error
	m.result, err = c.node.Add(c.ctx, c.list, m.sandbox)
	Expect(err).NotTo(HaveOccurred())
	var families []string
	var want []netip.Prefix
	wantRoutes := map[netip.Prefix]netip.Addr{}
	for _, ip := range m.result.IPs {
		p := prefixOf(ip)
		families = append(families, map[bool]string{true: "IPv4", false: "IPv6"}[p.prefix.Addr().Is4()])
		want = append(want, p.prefix)
		Expect(p.prefix.Bits()).To(Equal(c.mask.bits[p.prefix.Addr().Is4()]), "the mask of %s", p.prefix)
		// In one manifest the gateway is the first address after the pool's network address. In
		// the other it is the first address of the block.
		gateway := p.prefix.Masked().Addr()
		if c.mask.name == "pool" {
			gateway = gateway.Next()
		}
		Expect(p.gateway).To(Equal(gateway), "the gateway of %s", p.prefix)
		Expect(p.prefix.Addr()).NotTo(Equal(gateway), "the pod has the gateway's address")
		wantRoutes[fixture.DefaultRoute(p.prefix.Addr().Is4())] = gateway
	}
	Expect(families).To(Equal(c.families))
	c.kernel(m.ns, want, wantRoutes)
	return m
}

// kernel compares the addresses and routes of the pod's interface with the result.
func (c *mainCase) kernel(ns *fixture.Netns, want []netip.Prefix, wantRoutes map[netip.Prefix]netip.Addr) {
	GinkgoHelper()
	Expect(ns.Addrs("eth0")).To(Equal(want), "addresses of eth0")
	routes, err := ns.Routes("eth0")
	Expect(err).NotTo(HaveOccurred())
	gotRoutes := map[netip.Prefix]netip.Addr{}
	for _, r := range routes {
		if r.Dst.Bits() == 0 {
			gotRoutes[r.Dst] = r.Via
		}
	}
	Expect(gotRoutes).To(Equal(wantRoutes), "default routes")
}

// routerAddr gives the router the gateway address from the pod's result.
func (c *mainCase) routerAddr(ip *types100.IPConfig) {
	GinkgoHelper()
	p := prefixOf(ip)
	Expect(c.router.AddAddr("eth0", netip.PrefixFrom(p.gateway, p.prefix.Bits()))).To(Succeed())
}

type ipConfig struct {
	prefix  netip.Prefix
	gateway netip.Addr
}

func prefixOf(ip *types100.IPConfig) ipConfig {
	a, _ := netip.AddrFromSlice(ip.Address.IP)
	g, _ := netip.AddrFromSlice(ip.Gateway)
	bits, _ := ip.Address.Mask.Size()
	return ipConfig{netip.PrefixFrom(a.Unmap(), bits), g.Unmap()}
}
