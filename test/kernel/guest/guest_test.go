// SPDX-License-Identifier: Apache-2.0

//go:build integration

package guest_test

import (
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kernel/guest"
)

func TestGuest(t *testing.T) { suite.Run(t, "guest") }

var _ = BeforeSuite(func(ctx SpecContext) { Expect(guest.Check(ctx)).To(Succeed()) })

var _ = DescribeTable("a removed module is missing until it is restored", func(ctx SpecContext, module, use string) {
	work, err := fixture.OpenWorkspace()
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(work.Close)
	ns, err := work.NewNetns("node")
	Expect(err).NotTo(HaveOccurred())
	Expect(ns.Run(ctx, use)).To(BeEmpty())

	restore, err := guest.RemoveModule(ctx, module)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(restore)
	Expect(ns.Run(ctx, use)).Error().To(HaveOccurred())
	if module != "nf_tables" {
		Expect(guest.Check(ctx)).To(MatchError(ContainSubstring("has no " + module)))
	}

	Expect(restore()).To(Succeed())
	Expect(ns.Run(ctx, use)).To(BeEmpty())
},
	Entry("vxlan", "vxlan", "ip link add one type vxlan id 1 dstport 4789"),
	Entry("ipip", "ipip", "ip link add one type ipip local 192.0.2.1"),
	Entry("wireguard", "wireguard", "ip link add one type wireguard"),
	Entry("nf_tables", "nf_tables", "iptables-nft -t nat -A POSTROUTING -j MASQUERADE; nft flush ruleset"),
)
