// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

var _ = Describe("pools of both families on two nodes", Ordered, func() {
	c := withCluster(fixture.DualStack...)
	var key string // the first private key of node-a

	BeforeAll(func(ctx SpecContext) {
		c.pools = []fixture.Family{fixture.IPv4}
		c.apply(ctx, vxlan.required())
		c.addNodes(ctx, fixture.FirstSubnet, fixture.FirstSubnet)
		c.awaitEndpoints(ctx)
		key = c.members[0].privateKey(ctx)
	})

	It("gives WireGuard an address of a later IPv6 pool without a restart (case T55)", func(ctx SpecContext) {
		c.pools = fixture.DualStack
		c.apply(ctx, c.mode)
		c.awaitEndpoints(ctx)
		c.addPods(ctx)
		c.settle(ctx)
		p := pair(c.members)
		p.pods().Carries(ctx, p[0].MTU)
		p.hostToPod().Carries(ctx, p[0].MTU)
		c.expectOnly(outers(c.mode, p))
	})

	c.itSurvivesRestarts("required WireGuard")

	It("sends no clear text while the link is lost under a stopped agent, and keeps the key (case T50)", func(ctx SpecContext) {
		p, a := pair(c.members), c.members[0]
		streams := stream(ctx, p)
		Expect(a.Agent.Stop()).To(Succeed())
		suite.Must(a.Run(ctx, "ip link del allod-wireguard"))
		streams.Flow(ctx)
		p.pods().IsCut(ctx)
		p.hostToPod().IsCut(ctx)

		a.start(ctx)
		p.pods().Works(ctx)
		p.hostToPod().Works(ctx)
		c.expectOnly(outers(c.mode, p))
		Expect(a.privateKey(ctx)).To(Equal(key))
	})

	It("goes on encrypting if a manifest removes the setting", func(ctx SpecContext) {
		p := pair(c.members)
		Expect(c.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled"))).To(Succeed())
		for _, m := range p {
			Eventually(ctx, m.Endpoint).WithContext(ctx).Should(HaveField("Status.Conditions", ContainElement(HaveField("Type", "NotEnabled"))))
			Expect(m.Endpoint(ctx)).To(HaveField("Spec.Tunnels", ConsistOf("wireguard", "wireguard-v6")))
		}
		p.pods().Works(ctx)
		c.expectOnly(outers(c.mode, p))
	})

	c.itChangesTo(vxlan, "")
	c.itSurvivesRestarts("VXLAN")
	c.itChangesTo(ipip, ", with VXLAN for IPv6")
	c.itChangesTo(vxlan.preferred(), "")
	c.itChangesTo(vxlan.required(), " (case T54)")

	It("makes the link anew while the API server is away", func(ctx SpecContext) {
		p, a := pair(c.members), c.members[0]
		c.captured()
		a.Line.Die()
		defer a.Line.Revive()
		suite.Must(a.Run(ctx, "ip link del allod-wireguard"))
		p.pods().Works(ctx)
		c.expectOnly(outers(c.mode, p))
	})

	It("still has the first private key, in a file for root alone and in no debug log", func(ctx SpecContext) {
		a := c.members[0]
		file := filepath.Join(a.StateDir(), "wireguard.key")
		Expect(a.privateKey(ctx)).To(Equal(key))
		Expect(os.ReadFile(file)).To(ContainSubstring(key))
		Expect(suite.Must(os.Stat(file)).Mode()).To(Equal(os.FileMode(0o600)))

		Expect(a.Agent.Log()).To(ContainSubstring("level=DEBUG"))
		public := fmt.Sprint(a.Agent.Log(), suite.Must(a.Endpoint(ctx)))
		raw := suite.Must(base64.StdEncoding.DecodeString(key))[1:31] // the kernel sets bits at both ends
		for _, form := range []string{key[2:40], hex.EncodeToString(raw), strings.Trim(fmt.Sprintf("%d", raw), "[]")} {
			Expect(public).NotTo(ContainSubstring(form))
		}
	})
})

// privateKey reads the key of the WireGuard link.
func (m member) privateKey(ctx context.Context) string {
	GinkgoHelper()
	return strings.TrimSpace(suite.Must(m.Run(ctx, "wg show allod-wireguard private-key")))
}
