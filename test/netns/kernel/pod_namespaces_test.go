// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/agent/node/hostcheck"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

var _ = It("a node sees all addresses of a pod, and none of its neighbour", func(ctx SpecContext) {
	workspace := suite.Must(fixture.OpenWorkspace())
	DeferCleanup(workspace.Close)
	node, pod, other := suite.Must(workspace.NewNetns("node")), suite.Must(workspace.NewNetns("pod")), suite.Must(workspace.NewNetns("other"))
	Expect(fixture.Cable(node, "pod", pod, "eth0")).To(Succeed())
	Expect(fixture.Cable(node, "other", other, "eth0")).To(Succeed())
	Expect(fixture.Cable(pod, "net1", other, "net1")).To(Succeed())
	Expect(pod.Run(ctx, "ip address add 10.0.0.1/32 dev eth0; ip address add 10.1.0.1/24 dev net1; ip address add fd00::1/64 dev net1")).Error().To(Succeed())
	Expect(other.Run(ctx, "ip address add 10.1.0.2/24 dev net1")).Error().To(Succeed())
	ip := netip.MustParseAddr
	listBeside := func(podIP string) (addrs []netip.Addr) {
		Expect(node.Do(func() (err error) {
			addrs, err = hostcheck.ListAddressesBeside(ip(podIP))
			return err
		})).To(Succeed())
		return addrs
	}
	Expect(listBeside("10.0.0.1")).To(And(ContainElements(ip("10.1.0.1"), ip("fd00::1")), Not(ContainElement(ip("10.1.0.2")))))
	Expect(listBeside("10.0.0.9")).To(BeEmpty())
})
