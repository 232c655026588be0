// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"net/netip"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// Pools that a test can fill: four addresses of each family.
const smallPools = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: small-v4}
spec: {cidr: 10.99.0.0/30, blockSize: 30}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: small-v6}
spec: {cidr: "fd00:99::/126", blockSize: 126}
`

var _ = Describe("ADD", func() {
	It("returns the same addresses when repeated, and takes no others (case R5)", func() {
		r := newRig(smallPools)
		conf := r.conf(object{"families": []string{"IPv4", "IPv6"}}, nil)
		first := r.add(conf, pod("web-0"))
		r.add(conf, pod("web-1"))
		for range 3 {
			Expect(r.add(conf, pod("web-0")).Addrs()).To(Equal(first.Addrs()))
		}
		r.counts(4, 0)
		for _, p := range []string{"web-0", "web-1"} {
			r.ok("DEL", conf, pod(p))
		}
		r.counts(0, 0)
		r.clean()
	})

	// In a pool without a free address a pod's sandbox is made again under a new container ID,
	// without DEL. The new sandbox gets the pod's address. The late DEL of the old ID releases
	// nothing.
	It("gives a new sandbox the address of its pod (case R3)", func() {
		r := newRig(smallPools)
		conf := r.conf(nil, nil)
		old := pod("web-0")
		first := r.add(conf, old)
		for _, p := range []string{"web-1", "web-2", "web-3"} {
			r.add(conf, pod(p))
		}
		r.counts(4, 0)
		again := old
		again.ContainerID = fixture.Digest("web-0 restarted")

		otherIf, noUID, otherPod := again, again, again
		otherIf.IfName, noUID.UID, otherPod.UID = "net1", "", uid("web-0 of yesterday")
		for what, s := range map[string]fixture.Sandbox{"another interface": otherIf, "no UID": noUID, "another UID": otherPod} {
			By("refusing a sandbox with " + what)
			r.refused("ADD", conf, s, types.ErrTryAgainLater)
			r.counts(4, 0)
		}

		Expect(r.add(conf, again).Addrs()).To(Equal(first.Addrs()))
		prev := func(res fixture.Result) []byte {
			return r.conf(nil, object{"prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": res.IPs[0].Address.String()}}}})
		}
		r.ok("CHECK", prev(first), again)
		Expect(r.call("CHECK", prev(first), old).Err()).To(HaveOccurred(), "CHECK of the old container")
		r.ok("DEL", conf, old) // late
		r.counts(4, 0)
		r.ok("CHECK", prev(first), again)
		r.ok("DEL", conf, again)
		r.counts(3, 0)
		r.clean()
	})

	dual := object{"families": []string{"IPv4", "IPv6"}}
	caps := func(ips ...string) object { return object{"runtimeConfig": object{"ips": ips}} }
	type static struct {
		args string
		top  object
		ipam object
		want []string
	}
	DescribeTable("gives the static address requested by",
		func(tc static) {
			r := newRig(poolMaskManifest)
			s := pod("web-0")
			s.IP = tc.args
			conf := r.conf(fixture.Merge(object{"mask": "pool"}, tc.ipam), tc.top)
			res := r.add(conf, s)
			var got []string
			for _, ip := range res.IPs {
				got = append(got, ip.Address.Addr().String())
				bits := map[bool]int{true: 16, false: 112}[ip.Address.Addr().Is4()]
				Expect(ip.Address.Bits()).To(Equal(bits), "%s must have the pool's mask", ip.Address)
			}
			Expect(got).To(Equal(tc.want))
			Expect(r.add(conf, s).Addrs()).To(Equal(res.Addrs()))
			r.counts(len(tc.want), 0)

			thief := pod("web-1")
			thief.IP = tc.args
			r.refused("ADD", conf, thief, types.ErrTryAgainLater, tc.want[0])
			r.counts(len(tc.want), 0)
			r.ok("DEL", conf, s)
			r.counts(0, 0)
			r.clean()
		},
		Entry("CNI_ARGS", static{args: "10.64.3.7", want: []string{"10.64.3.7"}}),
		Entry("CNI_ARGS, both families", static{args: "10.64.3.7,fd00:64::37", ipam: dual, want: []string{"10.64.3.7", "fd00:64::37"}}),
		Entry("ips", static{top: caps("10.64.3.8"), want: []string{"10.64.3.8"}}),
		Entry("ips with masks", static{top: caps("10.64.3.8/24", "fd00:64::38/64"), ipam: dual, want: []string{"10.64.3.8", "fd00:64::38"}}),
		Entry("several of one family", static{top: caps("10.64.3.8", "10.64.3.9"), want: []string{"10.64.3.8", "10.64.3.9"}}),
	)

	// If an address is not available, the error names the address and the source of the request.
	DescribeTable("refuses a static address:",
		func(args string, top object, code uint, words ...string) {
			r := newRig(gatewayPool)
			s := pod("web-0")
			s.IP = args
			r.refused("ADD", r.conf(nil, top), s, code, words...)
			r.counts(0, 0)
			r.clean()
		},
		Entry("no address", "10.64.3", nil, types.ErrInvalidEnvironmentVariables, "IP", "10.64.3"),
		Entry("no address in ips", "", object{"runtimeConfig": object{"ips": []string{"web"}}}, types.ErrInvalidNetworkConfig, "runtimeConfig.ips", "web"),
		Entry("both sources", "10.64.3.7", object{"runtimeConfig": object{"ips": []string{"10.64.3.8"}}}, types.ErrInvalidEnvironmentVariables, "IP", "runtimeConfig.ips"),
		Entry("in no pool", "10.65.0.7", nil, types.ErrInvalidNetworkConfig, "10.65.0.7"),
		Entry("the pool's gateway", "10.64.0.1", nil, types.ErrInvalidNetworkConfig, "10.64.0.1", "gateway"),
	)

	It("takes the capability ips from libcni", func(ctx SpecContext) {
		r := newRig(gatewayPool)
		n := newNode()
		list := r.network("k8s-pod-network", object{"type": "ptp", "capabilities": object{"ips": true}}, nil)
		web := pod("web-0")
		own := newNetns(workspace, "web-0")
		web.Netns, web.Caps = own.Path, object{"ips": []string{"10.64.9.9/16"}}
		Expect(n.Add(ctx, list, web)).Error().NotTo(HaveOccurred())
		Expect(own.Addrs("eth0")).To(ContainElement(netip.MustParsePrefix("10.64.9.9/16")))
		Expect(n.Check(ctx, list, web)).To(Succeed())
		Expect(n.Del(ctx, list, web)).To(Succeed())
		r.counts(0, 0)
		r.clean()
	})

	// If one family is exhausted, a dual-stack ADD keeps no address of the other family.
	DescribeTable("gives both families or neither (INV-11)",
		func(short, pool string) {
			r := newRig(smallPools)
			full := r.conf(object{"families": []string{short}}, nil)
			for _, p := range []string{"a", "b", "c", "d"} {
				r.add(full, pod(p))
			}
			r.counts(4, 0)
			dual := r.conf(object{"families": []string{"IPv4", "IPv6"}}, nil)
			r.refused("ADD", dual, pod("web-0"), types.ErrTryAgainLater, pool)
			r.counts(4, 0)
			r.ok("DEL", full, pod("a"))
			r.add(dual, pod("web-0")) // the retry, once there is room
			r.counts(5, 0)
			r.clean()
		},
		Entry("IPv4 is exhausted", "IPv4", "small-v4"),
		Entry("IPv6 is exhausted", "IPv6", "small-v6"),
	)
})
