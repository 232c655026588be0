// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"net/netip"
	"os"

	"github.com/containernetworking/cni/libcni"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// fewAddresses have 13 IPv4 addresses for containers, so that a test can use them all.
const fewAddresses = `{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: a}, spec: {cidr: 10.64.0.0/28, gateway: 10.64.0.1}}
---
{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: b}, spec: {cidr: "fd00:64::/120", gateway: "fd00:64::1"}}
`

// running are the containers of a host, on one network.
type running struct {
	*host
	network *libcni.NetworkConfigList
	addrs   map[string][]netip.Addr // by container ID
}

func newRunning(main object) *running {
	h := newHost("box", "10.64.0.0/28")
	r := &running{host: h, addrs: map[string][]netip.Addr{}}
	r.network = h.network("net", main, object{"nodeName": nil, "families": []string{"IPv4", "IPv6"}})
	r.sh(`ip link add lan type veth peer name switch; ip link set lan up; ip link set switch up
		echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad`)
	r.command(0, fewAddresses, "apply", "-f", "-")
	return r
}

func (r *running) sh(script string, args ...string) {
	GinkgoHelper()
	Expect(r.Run(r.ctx, script, args...)).Error().NotTo(HaveOccurred())
}

// command runs allod-agent on the host, and returns its standard output.
func (r *running) command(exit int, stdin string, args ...string) string {
	GinkgoHelper()
	var out fixture.Output
	Expect(r.Do(func() (err error) {
		out, err = r.agent.Run(r.ctx, stdin, args...)
		return err
	})).To(Succeed())
	Expect(out.Exit).To(Equal(exit), "allod-agent %v:\n%s%s", args, out.Stdout, out.Stderr)
	return out.Stdout
}

// sandboxOf names the namespace so that it does not tell the container's ID.
func sandboxOf(id string) fixture.Sandbox {
	return fixture.Sandbox{ContainerID: id, Netns: "/run/netns/of" + id}
}

// start starts containers. None of them may get the address of a running one.
func (r *running) start(ids ...string) {
	GinkgoHelper()
	for _, id := range ids {
		r.sh(`touch "$1"; unshare --net="$1" sh -c 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad'`, sandboxOf(id).Netns)
		res, err := r.runtime.Add(r.ctx, r.network, sandboxOf(id))
		Expect(err).NotTo(HaveOccurred())
		for other, addrs := range r.addrs {
			Expect(addrs).NotTo(ContainElement(BeElementOf(resultAddrs(res))), "breaks INV-1: %s has an address of %s", id, other)
		}
		r.addrs[id] = resultAddrs(res)
	}
}

func (r *running) stop(ids ...string) {
	GinkgoHelper()
	for _, id := range ids {
		Expect(r.runtime.Del(r.ctx, r.network, sandboxOf(id))).To(Succeed())
		r.vanish(id)
	}
}

// vanish ends a container without a DEL.
func (r *running) vanish(id string) {
	GinkgoHelper()
	r.sh(`umount --lazy "$1"; rm "$1"`, sandboxOf(id).Netns)
	delete(r.addrs, id)
}

// expectAllocated compares the number of allocated addresses with those of the running containers.
func (r *running) expectAllocated() {
	GinkgoHelper()
	r.settle()
	usage, err := r.agent.Usage(r.ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(usage.Allocated).To(BeNumerically(">=", 2*len(r.addrs)), "breaks INV-2")
	Expect(usage.Allocated).To(BeNumerically("<=", 2*len(r.addrs)), "breaks INV-3")
}

var _ = Describe("an embedded store under running containers", func() {
	bridge := object{"type": "bridge", "bridge": "br0", "isGateway": true}

	DescribeTable("is deleted, and apply records their addresses:", func(main object) {
		r := newRunning(main)
		r.start("c1", "c2")
		Expect(os.Remove(r.agent.Store)).To(Succeed())
		r.command(0, fewAddresses, "apply", "-f", "-")
		r.expectAllocated()
		r.start("c3")
		r.command(0, "", "check")
		if main["type"] == "ptp" {
			Expect(r.runtime.Check(r.ctx, r.network, sandboxOf("c1"))).To(Succeed())
		}
		r.stop("c1")
		r.expectAllocated()
		r.vanish("c2")
		r.said(r.stopped(), "2 released, 2 in use, 0 kept")
		r.expectAllocated()
	},
		Entry("bridge", bridge),
		Entry("ptp", object{"type": "ptp"}),
		Entry("macvlan", object{"type": "macvlan", "master": "lan"}),
	)

	// The backup has the address of "old", which by now belongs to another container. Then the
	// runtime starts "old" again, as podman does, with the same ID.
	It("is replaced by an older backup, and the plugin notices it", func() {
		r := newRunning(bridge)
		r.start("old")
		reused := r.addrs["old"][0]
		backup, err := os.ReadFile(r.agent.Store)
		Expect(err).NotTo(HaveOccurred())
		r.stop("old")
		r.command(0, "{apiVersion: ipam.allod.io/v1alpha1, kind: IPAMConfiguration, metadata: {name: default}, spec: {ipCooldownSeconds: 0}}", "apply", "-f", "-")
		for i := range 13 {
			r.start(fmt.Sprint("c", i))
		}
		Expect(r.addrs["c12"]).To(ContainElement(reused))
		r.stop("c3")

		Expect(os.WriteFile(r.agent.Store, backup, 0o600)).To(Succeed())
		r.start("old")
		r.command(0, "", "check")
		for id := range r.addrs {
			r.stop(id)
		}
		r.expectAllocated()
	})

	It("is replaced by a command that cannot see the containers, and the plugin compares again", func() {
		r := newRunning(bridge)
		r.start("c1", "c2")
		Expect(os.Remove(r.agent.Store)).To(Succeed())
		Expect(r.agent.Run(r.ctx, fewAddresses, "apply", "-f", "-")).To(HaveField("Exit", 0)) // outside the host's namespace
		r.start("c3")
		r.expectAllocated()

		By("a DEL whose namespace has ended")
		r.vanish("c1")
		Eventually(func() (int, error) {
			Expect(r.runtime.Del(r.ctx, r.network, sandboxOf("c1"))).To(Succeed())
			r.settle()
			usage, err := r.agent.Usage(r.ctx)
			return usage.Allocated, err
		}).Should(Equal(4))
	})

	It("is compared with their interfaces by check", func() {
		r := newRunning(bridge)
		r.start("c1", "c2")
		twice := r.addrs["c1"][0].String()
		r.sh(`nsenter --net=/run/netns/ofc2 sh -c "ip address add $1/32 dev eth0; ip address add 10.64.0.14/32 dev eth0"`, twice)
		By("two namespaces that are connected only to each other")
		r.sh(`ip netns add x; ip netns add y; ip -n x link add eth0 type veth peer name eth0 netns y; ip -n y address add 10.64.0.13/28 dev eth0`)
		Expect(r.command(3, "", "check")).To(And(
			MatchRegexp(`UsedByAnother: address %s\n.*ofc[12] and by .*ofc[12], and allocated to handle net.c1`, twice),
			MatchRegexp(`UsedNotAllocated: address 10.64.0.14\n.*eth0 in network namespace /run/netns/ofc2`),
			ContainSubstring("2 problems"),
		))
	})
})
