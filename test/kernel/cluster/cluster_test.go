// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kernel/guest"
	"github.com/allod/allod/test/kube/lab"
)

// cluster is a lab with a capture of its underlay.
type cluster struct {
	*lab.Lab
	members []member
	capture *fixture.Capture

	mode        mode
	pools       []fixture.Family
	inventories map[string][]string // by node and mode, from the first time in that mode
}

// member is a node with its pod.
type member struct {
	*lab.Node
	subnet fixture.Subnet
	pod    *lab.Pod
}

// withCluster gives an Ordered container a cluster without pools and nodes.
func withCluster(families ...fixture.Family) *cluster {
	c := &cluster{pools: families, inventories: map[string][]string{}}
	BeforeAll(func(ctx SpecContext) {
		c.Lab = suite.Must(lab.Start(ctx, lab.Options{Programs: programs, Families: families, Remote: guest.ControlPlanes}))
		DeferCleanup(c.Close)
		c.capture = suite.Must(c.Capture())
		DeferCleanup(c.capture.Close)
	})
	JustAfterEach(func(ctx SpecContext) {
		if c.Lab != nil && CurrentSpecReport().Failed() {
			GinkgoWriter.Println(c.Describe(ctx))
		}
	})
	return c
}

// apply stores the pools and the configuration of a mode.
func (c *cluster) apply(ctx context.Context, m mode) {
	GinkgoHelper()
	c.mode = m
	Expect(c.Operator.Apply(ctx, m.manifest(c.pools))).To(Succeed())
}

// addNodes adds node-a, node-b and so on, and starts their agents.
func (c *cluster) addNodes(ctx context.Context, subnets ...fixture.Subnet) {
	GinkgoHelper()
	for _, s := range subnets {
		m := member{Node: suite.Must(c.AddNodeIn(ctx, s, "node-"+string(rune('a'+len(c.members))))), subnet: s}
		m.start(ctx)
		c.members = append(c.members, m)
	}
}

func (c *cluster) addPods(ctx context.Context) {
	GinkgoHelper()
	for i, m := range c.members {
		c.members[i].pod = suite.Must(m.AddPod(ctx, "pod-of-"+m.Name))
	}
}

// start starts the agent, and kills a running agent first.
func (m member) start(ctx context.Context) {
	GinkgoHelper()
	// The capture cannot tell encrypted probes from the packets of the specs.
	Expect(m.StartAgent(ctx, "--log-level=debug", "--probe-interval=0s")).To(Succeed())
}

// link returns the name of the link that sends packets of a form.
func (m member) link(e fixture.Encapsulation) string {
	return map[fixture.Encapsulation]string{
		fixture.Plain: "eth0", fixture.VXLAN: m.Tunnel, fixture.IPIP: "allod-ipip", fixture.WireGuard: "allod-wireguard",
	}[e]
}

// block returns the member's only block of a family.
func (m member) block(f fixture.Family) netip.Prefix {
	a := m.pod.IP(f)
	return netip.PrefixFrom(a, a.BitLen()-6).Masked()
}
