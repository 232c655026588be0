// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// sharedSubnetSpecs migrates networks that all have the subnet 10.60.0.0/24. The ranges of low and high overlap, and
// blue and red are separate segments. The ledger knows each address once, so these specs keep their own.
func sharedSubnetSpecs(c *cluster) {
	newNetwork := func(name, scope string, first, last int) network {
		return network{name: name, config: fmt.Sprintf(`{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "whereabouts",
			"range": "10.60.0.0/24", "network_name": %q, "range_start": "10.60.0.%d", "range_end": "10.60.0.%d"}}`, scope, first, last)}
	}
	low, high := newNetwork("low", "", 62, 64), newNetwork("high", "", 64, 66)
	blue, red := newNetwork("blue", "blue", 62, 64), newNetwork("red", "red", 62, 64)

	// start sends an ADD with the configuration, and returns the pod and the last byte of its address.
	start := func(node int, n network, config string) (*pod, int, error) {
		p := c.newPod(c.nodes[node], n)
		p.config = config
		answer := c.call("ADD", p, config)
		if err := answer.Err(); err != nil {
			c.end(p)
			return nil, 0, err
		}
		a := suite.Must(answer.Result()).Addrs()[0]
		c.show(p, a.String())
		return p, int(a.As4()[3]), nil
	}
	// fill starts pods on a node with an agent and on one without, and expects the network to be full afterwards.
	fill := func(n network, want ...int) map[int]*pod {
		GinkgoHelper()
		pods := map[int]*pod{}
		for i := range want {
			Expect(fixture.Retry(c.ctx, func(context.Context) error {
				p, last, err := start(i%2*2, n, c.configOf(n))
				if err == nil {
					pods[last] = p
				}
				return err
			})).To(Succeed())
		}
		for _, last := range want {
			Expect(pods).To(HaveKey(last), n.name)
		}
		_, last, err := start(2, n, c.configOf(n))
		Expect(err).To(HaveOccurred(), "%s has handed out %d", n.name, last)
		return pods
	}
	var outside *pod

	It("keeps the range of each network, and gives each network_name an address space", func() {
		for _, n := range []network{low, high, blue, red} {
			c.define(n.name, n.config)
			_, last, err := start(1, n, n.config)
			Expect(last, err).To(BeElementOf(62, 64))
		}
		var err error
		outside, _, err = start(3, low, newNetwork("low", "", 200, 200).config) // from before an edit of the network
		Expect(err).NotTo(HaveOccurred())

		Expect(c.mustRun(run{killAfter: func(writes []string) bool { return is(writes[len(writes)-1], "POST", "addressspaceblocks") }}).killed).To(BeTrue())
		c.mustRun(run{})
		Expect(c.mustRun(run{}).writes).To(BeEmpty())
		Expect(c.configOf(low)).To(And(ContainSubstring(`"whereabouts-10.60.0.0-24/low"`), ContainSubstring(`"whereabouts-10.60.0.0-24/shared"`)))
		Expect(c.configOf(red)).To(And(ContainSubstring(`"whereabouts-red-10.60.0.0-24/red"`), ContainSubstring(`"addressSpace": "red"`)))
		Expect(c.operator.Must(c.ctx, "", "migrate", "status")).To(MatchRegexp(`10.60.0.0/24 \(blue\) +moved +10.60.0.0/24 +1 +1`))
		Expect(c.operator.Allocations(c.ctx)).To(ContainElement(HaveField("ContainerID", outside.ContainerID)), "breaks INV-2")

		fill(low, 63)
		c.end(fill(high, 65, 66)[66])
		c.end(fill(blue, 63, 64)[63])
		c.end(fill(red, 63, 64)[64])
	})

	It("rolls each address space back into its own IPPool, and leaves nothing behind", func() {
		Expect(c.mustRun(run{killAfter: func(writes []string) bool { return is(writes[len(writes)-1], "DELETE", "addressspaceblocks") }}, "--rollback").killed).To(BeTrue())
		c.mustRun(run{}, "--rollback")
		for _, resource := range []string{"ippools", "ipreservations", "addressspaceblocks", "addressspaceaffinities"} {
			for _, o := range c.list(ours, resource) {
				Expect(strings.ReplaceAll(o.GetName(), "-", ".")).NotTo(ContainSubstring("10.60"), resource)
			}
		}
		_, entries := c.openIPPools()
		Expect(entries).To(ContainElement(HaveField("Pod", lab.Namespace+"/"+outside.Pod)), "breaks INV-2")
		fill(low)
		fill(high, 66)
		fill(blue, 63)
		c.end(fill(red, 64)[64])
	})

	It("finishes", func() {
		c.mustRun(run{})
		c.mustRun(run{}, "--finish")
		c.expectNoAnnotations()
		Expect(c.operator.Must(c.ctx, "", "migrate", "status", "whereabouts")).To(MatchRegexp(`\(red\) +finished`))
		fill(blue)
		fill(red, 64)
	})

	It("shares a pool with MetalLB's range of the same name, which serves its Services through a rollback", func() {
		c.startCollector()
		const metalLB = `{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: api}, spec: {addresses: [10.61.0.80-10.61.0.90]}}`
		suite.Must(c.operator.Must(c.ctx, metalLB, "apply", "--convert", "-f", "-"))
		var ofServices []string
		addService := func() {
			GinkgoHelper()
			name := fmt.Sprint("web-", len(ofServices))
			Expect(c.server.Apply(c.ctx, fmt.Appendf(nil, `{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: default, annotations: {ipam.allod.io/ipv4pools: api}},
				spec: {type: LoadBalancer, loadBalancerClass: ipam.allod.io/loadbalancer, ports: [{port: 80}]}}`, name))).To(Succeed())
			var ip string
			Eventually(func() string {
				ip = suite.Must(c.server.Kubectl(c.ctx, "get", "service", name, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}"))
				return ip
			}).Should(MatchRegexp(`^10\.61\.0\.(8.|90)$`))
			Expect(ofServices).NotTo(ContainElement(ip))
			ofServices = append(ofServices, ip)
			for _, ip := range ofServices {
				Expect(c.operator.Allocations(c.ctx)).To(ContainElement(HaveField("Address", netip.MustParseAddr(ip))), "breaks INV-2")
			}
		}
		addService()
		api := newNetwork("api", "", 62, 65)
		api.config = strings.ReplaceAll(api.config, "10.60.", "10.61.")
		c.define(api.name, api.config)
		_, last, err := start(1, api, api.config)
		Expect(last, err).To(Equal(62))

		c.mustRun(run{})
		Expect(c.configOf(api)).To(ContainSubstring(`"lb-10-61-0-0/api-2"`))
		c.end(fill(api, 63, 64, 65)[64])
		addService()

		c.mustRun(run{}, "--rollback")
		c.end(fill(api, 64)[64])
		addService()

		c.mustRun(run{})
		c.mustRun(run{}, "--finish")
		fill(api, 64)
		addService()
	})
}
