// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"strings"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("the network configuration", func() {
	plain := smallPools  // pools without a gateway
	fixed := gatewayPool // a fixed gateway
	ptp, bridge := object{"type": "ptp"}, object{"type": "bridge", "isGateway": true}
	// ADD refuses a configuration that cannot work with code 7, and names the field. It allocates
	// nothing.
	DescribeTable("is refused:",
		func(manifest string, ipam, top object, words ...string) {
			r := newRig(manifest)
			r.refused("ADD", r.conf(ipam, top), pod("web-0"), types.ErrInvalidNetworkConfig, words...)
			r.counts(0, 0)
			r.clean()
		},
		Entry("ptp with a pool without gateway", plain, nil, ptp, "gateway", "small-v4", "main plugin"),
		Entry("bridge isGateway with a pool without gateway", plain, nil, bridge, "gateway", "small-v4"),
		Entry("bridge isDefaultGateway with a pool without gateway", plain, nil, object{"type": "bridge", "isDefaultGateway": true}, "gateway", "small-v4"),
		Entry("mask block with a fixed gateway", fixed, object{"mask": "block"}, ptp, "mask", "block", "gateway", "default-v4"),
		Entry("unknown field", fixed, object{"maks": "pool"}, nil, "ipam.", "maks"),
		Entry("unknown field of datastore", fixed, object{"datastore": object{"type": "bolt", "file": "x"}}, nil, "ipam.datastore", "file"),
		Entry("datastore of no kind", fixed, object{"datastore": object{"type": "etcd"}}, nil, "ipam.datastore.type", "etcd"),
		Entry("no such mask", fixed, object{"mask": "net"}, nil, "ipam.mask", "net"),
		Entry("no such family", fixed, object{"families": []string{"IPv5"}}, nil, "ipam.families", "IPv5"),
		Entry("a family twice", fixed, object{"families": []string{"IPv4", "IPv4"}}, nil, "ipam.families", "IPv4"),
		Entry("families of the wrong shape", fixed, object{"families": "IPv4"}, nil, "ipam.families"),
		Entry("a route that is none", fixed, object{"routes": []object{{"dst": "10.0.0.1/8"}}}, nil, "ipam.routes[0].dst", "10.0.0.1/8"),
		Entry("a pool of the other family", fixed, object{"ipv4Pools": []string{"fd00::/64"}}, nil, "ipam.ipv4Pools[0]", "fd00::/64"),
		Entry("a nameserver that is no address", fixed, object{"dns": object{"nameservers": []string{"dns"}}}, nil, "ipam.dns.nameservers[0]", "dns"),
		Entry("a relative path", fixed, object{"lockFile": "host.lock"}, nil, "ipam.lockFile", "host.lock"),
		Entry("everything at once", fixed, object{"mask": "net", "families": []string{}}, nil, "ipam.mask", "ipam.families"),
	)

	// Neither an error nor stderr ever repeats the whole of stdin.
	It("keeps its secrets out of the output", func() {
		r := newRig(gatewayPool)
		const secret = "hunter2-hunter2"
		for name, conf := range map[string][]byte{
			"refused":  r.conf(object{"maks": 1}, object{"token": secret}),
			"accepted": r.conf(nil, object{"token": secret}),
			"no JSON":  []byte(`{"cniVersion": "1.1.0", "name": "n", "token": "` + secret + `", `),
		} {
			a := r.call("ADD", conf, pod(strings.ReplaceAll(name, " ", "-")))
			Expect(string(a.Stdout)+string(a.Stderr)).NotTo(ContainSubstring(secret), name)
		}
	})

	DescribeTable("sets routes, DNS and mask of the result:",
		func(ipam object, want string) {
			r := newRig(poolMaskManifest)
			Expect(render(r.add(r.conf(ipam, object{"type": "ipvlan"}), pod("web-0")))).To(Equal(want))
		},
		Entry("defaults", nil, "ip /16 gw 10.64.0.1; routes 0.0.0.0/0"),
		Entry("dual", object{"families": []string{"IPv4", "IPv6"}}, "ip /16 gw 10.64.0.1; ip /112 gw fd00:64::1; routes 0.0.0.0/0 ::/0"),
		// A host prefix has no room for a gateway.
		Entry("mask host", object{"mask": "host"}, "ip /32; routes 0.0.0.0/0"),
		Entry("no routes", object{"routes": []object{}}, "ip /16 gw 10.64.0.1; routes"),
		Entry("routes, one of a family not assigned",
			object{"routes": []object{{"dst": "10.0.0.0/8", "gw": "10.64.0.9"}, {"dst": "fd00::/8"}, {"dst": "192.0.2.0/24"}}},
			"ip /16 gw 10.64.0.1; routes 10.0.0.0/8 via 10.64.0.9 192.0.2.0/24",
		),
		Entry("dns",
			object{"dns": object{"nameservers": []string{"10.96.0.10"}, "search": []string{"cluster.local"}, "options": []string{"ndots:5"}, "domain": "local"}},
			"ip /16 gw 10.64.0.1; routes 0.0.0.0/0; dns 10.96.0.10 cluster.local ndots:5 local",
		),
	)
})

func render(r fixture.Result) string {
	var b strings.Builder
	for _, ip := range r.IPs {
		fmt.Fprintf(&b, "ip /%d", ip.Address.Bits())
		if ip.Gateway.IsValid() {
			fmt.Fprintf(&b, " gw %s", ip.Gateway)
		}
		b.WriteString("; ")
	}
	b.WriteString("routes")
	for _, route := range r.Routes {
		fmt.Fprintf(&b, " %s", route.Dst)
		if route.GW.IsValid() {
			fmt.Fprintf(&b, " via %s", route.GW)
		}
	}
	if d := r.DNS; len(d.Nameservers) > 0 {
		fmt.Fprintf(&b, "; dns %s %s %s %s", strings.Join(d.Nameservers, " "), strings.Join(d.Search, " "), strings.Join(d.Options, " "), d.Domain)
	}
	return b.String()
}
