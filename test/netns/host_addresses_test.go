// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"net/netip"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/cni/linkaddr"
)

var _ = Describe("the agent's list of the host's addresses", func() {
	var n *node
	var host *linkaddr.Tracker
	ip := netip.MustParseAddr
	run := func(ctx context.Context, script string) {
		GinkgoHelper()
		Expect(n.net.Run(ctx, script)).Error().NotTo(HaveOccurred())
	}
	listWith := func(list func() ([]netip.Addr, error)) (addrs []netip.Addr) {
		GinkgoHelper()
		Expect(n.net.Do(func() (err error) {
			addrs, err = list()
			return err
		})).To(Succeed())
		return addrs
	}
	BeforeEach(func(ctx context.Context) {
		n, host = newNode(), &linkaddr.Tracker{}
		DeferCleanup(host.Close)
		run(ctx, "ip link add veth0 up type veth peer name veth1 && ip link set veth1 up && ip addr add 10.9.0.1/32 dev veth0")
		Expect(listWith(host.List)).To(ContainElement(ip("10.9.0.1")))
	})

	It("has each change in its next answer", func(ctx context.Context) {
		run(ctx, "ip addr add 10.9.0.1/32 dev veth1 && ip addr add 10.9.0.2 peer 10.9.0.3 dev veth0 && ip addr add fd09::1/64 dev veth0 && ip addr add fe80::9/64 dev veth0")
		for _, list := range []func() ([]netip.Addr, error){host.List, linkaddr.ListHost} {
			Expect(listWith(list)).To(And(ContainElements(ip("10.9.0.2"), ip("fd09::1")), Not(ContainElement(ip("10.9.0.3")))))
		}
		Expect(listWith(host.List)).NotTo(ContainElement(ip("fe80::9")))
		run(ctx, "ip addr del 10.9.0.1/32 dev veth0")
		Expect(listWith(host.List)).To(ContainElement(ip("10.9.0.1")), "the other link still has it")
		run(ctx, "ip link del veth0")
		Expect(listWith(host.List)).NotTo(ContainElement(BeElementOf(ip("10.9.0.1"), ip("10.9.0.2"), ip("fd09::1"))))
	})

	It("misses no change if the kernel's queue overflows", func(ctx context.Context) {
		run(ctx, `{ for i in $(seq 2000); do echo addr add 10.9.0.2/32 dev veth1; echo addr del 10.9.0.2/32 dev veth1; done
			echo addr add 10.9.0.4/32 dev veth1; echo addr del 10.9.0.1/32 dev veth0; } | ip -batch -`)
		addrs := listWith(host.List)
		Expect(addrs).To(ContainElement(ip("10.9.0.4")))
		Expect(addrs).NotTo(ContainElement(BeElementOf(ip("10.9.0.1"), ip("10.9.0.2"))))
	})

	It("costs no more with a link for each of 100 pods", func(ctx context.Context) {
		countAllocations := func() (count float64) {
			Expect(n.net.Do(func() (err error) {
				count = testing.AllocsPerRun(100, func() { _, err = host.List() })
				return err
			})).To(Succeed())
			return count
		}
		few := countAllocations()
		run(ctx, `for i in $(seq 100); do echo link add pod$i type veth peer name peer$i; echo addr add 10.9.0.1/32 dev pod$i; done | ip -batch -`)
		Expect(countAllocations()).To(BeNumerically("<", few+20))
	})
})
