// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

var _ = It("A guest on two networks without routes never lacks its gateway, and has only the first after the upgrade", func(ctx SpecContext) {
	c := newCluster(ctx, released)
	n, kubevirt := c.Nodes[0], must(virt.Install(ctx, c.Server))

	// listLinksWithGateway starts a VM that is not on the pod network, and returns the links whose lease has a default route.
	listLinksWithGateway := func(name string) (links []string) {
		GinkgoHelper()
		machine := must(kubevirt.CreateVM(ctx, lab.Namespace, name))
		machine.Annotations = map[string]string{multus.NetworksKey: "scarce,spare"}
		launcher := must(n.Sandbox(ctx, must(machine.Start(ctx, n.Name))))
		Expect(machine.PatchInstance(ctx, fixture.Object{"spec": fixture.Object{
			"networks": []fixture.Object{{"name": "a", "multus": fixture.Object{"networkName": "scarce"}}, {"name": "b", "multus": fixture.Object{"networkName": "spare"}}},
			"domain":   fixture.Object{"devices": fixture.Object{"interfaces": []fixture.Object{{"name": "a"}, {"name": "b"}}}},
		}})).To(Succeed())
		Expect(launcher.TryAdd(ctx)).To(Succeed())
		for _, on := range []struct{ link, pool string }{{"net1", "scarce"}, {"net2", "spare"}} {
			Expect(launcher.Use(networkWith(on.pool, fixture.Object{"ipv4Pools": []string{on.pool}}), on.link)).To(Succeed())
			Expect(launcher.TryAdd(ctx)).To(Succeed())
			if slices.ContainsFunc(must(virt.ReadLease(launcher.Netns, on.link)).Routes, func(r fixture.Route) bool { return r.Dst.Bits() == 0 }) {
				links = append(links, on.link)
			}
		}
		return links
	}

	c.download(ctx, today)
	c.follow(ctx, "kubectl apply -f install.yaml")
	Expect(c.Server.AwaitRoles(ctx)).To(Succeed())
	c.install(ctx, n, today)
	Expect(listLinksWithGateway("under-the-released-agent")).To(ConsistOf("net1", "net2"))
	Expect(n.Agent.Stop()).To(Succeed())
	Expect(listLinksWithGateway("in-direct-mode")).To(ConsistOf("net1"))
	c.startAgent(ctx, n, today)
	Expect(listLinksWithGateway("under-todays-agent")).To(ConsistOf("net1"))
})
