// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"net/netip"
	"os"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

func poolManifest(name, spec string) string {
	return "---\n{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: " + name + "}, spec: {" + spec + "}}\n"
}

const twinSubnet = "cidr: 10.64.0.0/24, gateway: 10.64.0.1, ranges: [{addresses: [10.64.0.10-10.64.0.11]}]"

// twinPools have the same two addresses, in the default space and in blue.
var twinPools = poolManifest("lan", twinSubnet) + poolManifest("lan-blue", twinSubnet+", addressSpace: blue, assignmentMode: Manual")

// attach starts a pod on a network.
func (n *node) attach(list *libcni.NetworkConfigList, name string) (m member, err error) {
	m = member{sandbox: pod(name), ns: newNetns(workspace, name)}
	m.sandbox.Netns = m.ns.Path
	m.result, err = n.Add(GinkgoT().Context(), list, m.sandbox)
	return m, err
}

func (n *node) mustAttach(list *libcni.NetworkConfigList, name string) member {
	GinkgoHelper()
	m, err := n.attach(list, name)
	Expect(err).NotTo(HaveOccurred())
	return m
}

func (m member) addr() netip.Addr { return resultAddrs(m.result)[0] }

// isolatedBridge is a network on a bridge of its own, with two pods that have all its addresses.
type isolatedBridge struct {
	list *libcni.NetworkConfigList
	ipam object
	pods []member
}

var _ = Describe("two isolated bridges with one subnet", func() {
	var (
		r       *rig
		n       *node
		bridges [2]isolatedBridge
	)
	BeforeEach(func() {
		r, n = newRig(twinPools), newNode()
		for i, ipam := range []object{nil, {"addressSpace": "blue"}} {
			name := fmt.Sprint("br", i)
			list := r.network(name, object{"type": "bridge", "bridge": name}, ipam)
			bridges[i] = isolatedBridge{list, ipam, []member{n.mustAttach(list, name+"-a"), n.mustAttach(list, name+"-b")}}
		}
	})
	// check asks allod itself. The CHECK of the bridge plugin fails when a later port changes the bridge's MAC address.
	check := func(b isolatedBridge, p member) error {
		return r.call("CHECK", r.conf(b.ipam, object{"name": b.list.Name, "prevResult": p.result}), p.sandbox).Err()
	}
	expectIntact := func(b isolatedBridge) {
		GinkgoHelper()
		for i, p := range b.pods {
			Expect(check(b, p)).To(Succeed())
			ping(b.pods[1-i].ns, p.addr())
		}
		r.refused("ADD", r.conf(b.ipam, object{"name": b.list.Name}), pod("one-too-many"), types.ErrTryAgainLater, "no IP address is left")
	}

	DescribeTable("answer at the same addresses, and DEL and GC on one leave the other alone:", func(index int) {
		changed, other := bridges[index], bridges[1-index]
		Expect([]netip.Addr{changed.pods[0].addr(), changed.pods[1].addr()}).To(ConsistOf(other.pods[0].addr(), other.pods[1].addr()))
		expectIntact(changed)

		Expect(n.Del(r.ctx, changed.list, changed.pods[0].sandbox)).To(Succeed())
		r.settle()
		expectIntact(other)
		next := n.mustAttach(changed.list, "next")
		Expect(next.addr()).To(Equal(changed.pods[0].addr()))

		r.ok("GC", r.conf(changed.ipam, object{"name": changed.list.Name, keyOfSpec: attachments(next.sandbox)}), fixture.Sandbox{})
		expectIntact(other)
		Expect(check(changed, changed.pods[1])).To(MatchError(ContainSubstring("was released")))
		Expect(check(changed, next)).To(Succeed())
	},
		Entry("the default space", 0),
		Entry("blue", 1),
	)

	It("cannot exchange their address spaces or pools while they are in use", func() {
		for i, b := range bridges {
			moved := r.conf(bridges[1-i].ipam, object{"name": b.list.Name})
			r.refused("ADD", moved, pod("moved"), types.ErrInvalidNetworkConfig, "network "+b.list.Name+" still has IP addresses in")
		}
		r.refused("ADD", r.conf(object{"ipv4Pools": []string{"lan-blue"}}, nil), pod("web"), types.ErrInvalidNetworkConfig,
			"pool lan-blue: it is in address space blue")
		r.refused("ADD", r.conf(object{"ipv4Pools": []string{"lan"}, "addressSpace": "blue"}, nil), pod("web"), types.ErrInvalidNetworkConfig,
			"pool lan: it is in the default address space")
		r.refused("ADD", r.conf(object{"addressSpace": "bleu"}, nil), pod("web"), types.ErrInvalidNetworkConfig, "address space bleu has no pool")

		By("DELs with the changed configuration")
		for _, b := range bridges {
			for _, p := range b.pods {
				r.ok("DEL", r.conf(nil, object{"name": b.list.Name}), p.sandbox)
			}
		}
		r.settle()
		r.add(r.conf(nil, object{"name": bridges[1].list.Name}), pod("moved"))
	})
})

var _ = It("a deleted embedded store gets back the addresses of containers in every address space", func() {
	r := newRunning(object{"type": "bridge", "bridge": "br0"})
	Expect(os.Remove(r.agent.Store)).To(Succeed())
	r.command(0, twinPools, "apply", "-f", "-")
	r.network = r.host.network("blue", object{"type": "bridge", "bridge": "br0"}, object{"nodeName": nil, "addressSpace": "blue"})
	r.start("c1")
	Expect(os.Remove(r.agent.Store)).To(Succeed())
	r.command(0, twinPools, "apply", "-f", "-")
	Expect(r.runtime.Check(r.ctx, r.network, sandboxOf("c1"))).To(Succeed())
	r.start("c2")

	By("the DEL releases the address in both spaces")
	r.stop("c1")
	r.settle()
	r.start("c3")
	for _, name := range []string{"a", "b"} {
		r.add(r.conf(nil, nil), pod(name))
	}
})

var _ = Describe("commands on a host with one subnet in two address spaces", func() {
	const plain, blue = 0, 1
	var r *running
	BeforeEach(func() {
		r = newRunning(object{"type": "bridge", "bridge": "br0"})
		Expect(os.Remove(r.agent.Store)).To(Succeed())
		r.command(0, twinPools, "apply", "-f", "-")
		r.networks = []*libcni.NetworkConfigList{
			plain: r.host.network("plain", object{"type": "bridge", "bridge": "br0"}, object{"nodeName": nil}),
			blue:  r.host.network("blue", object{"type": "bridge", "bridge": "br1"}, object{"nodeName": nil, "addressSpace": "blue"}),
		}
	})
	// startTwins starts two containers with 10.64.0.10, whose namespaces tell their IDs.
	startTwins := func() (sandboxes [2]fixture.Sandbox) {
		GinkgoHelper()
		for network := range sandboxes {
			var err error
			sandboxes[network], err = r.sandbox(r.ctx, fixture.Digest(fmt.Sprint("twin", network)), network)
			Expect(err).NotTo(HaveOccurred())
		}
		return sandboxes
	}

	It("check believes the record of a container that it cannot identify", func() {
		r.network = r.networks[blue]
		r.start("c1")
		r.command(0, "", "check")
	})

	It("check reports an IP that only the other space has recorded, for another container", func() {
		startTwins()
		r.command(0, "", "release", "10.64.0.10", "--force", "--address-space", "blue")
		Expect(r.command(3, "", "check")).To(And(
			ContainSubstring("UsedNotAllocated: address 10.64.0.10 in address space blue"), ContainSubstring("1 problem,")))
	})

	DescribeTable("release --stopped releases only the IP of the stopped container:", func(stopped int, want string) {
		twins := startTwins()
		r.said(r.stopped(), "0 released, 2 in use, 0 kept")
		r.sh(`umount --lazy "$1"; rm "$1"`, twins[stopped].Netns)
		out := r.stopped()
		r.said(out, "1 released, 1 in use, 0 kept")
		Expect(out.Stdout).To(HavePrefix(want))
		r.said(r.stopped(), "0 released, 1 in use, 0 kept")
	},
		Entry("in the default space", plain, "10.64.0.10 ("),
		Entry("in blue", blue, "10.64.0.10 in address space blue ("),
	)

	It("release --stopped keeps both IPs if the running container cannot be identified (INV-2)", func() {
		r.network = r.networks[plain]
		r.start("c1")
		r.vanish("c1")
		r.network = r.networks[blue]
		r.start("c2")
		r.said(r.stopped(), "0 released, 2 in use, 0 kept")
	})
})
