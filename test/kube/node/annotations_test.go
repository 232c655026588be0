// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/test/fixture"
)

const (
	ipv4Pools  = "ipam.allod.io/ipv4pools"
	ipv6Pools  = "ipam.allod.io/ipv6pools"
	ipFamilies = "ipam.allod.io/ipFamilies"
	ipAddrs    = "ipam.allod.io/ipAddrs"
	ofNetworks = "ipam.allod.io/networks"
)

// choice has four IPv4 pools and one IPv6 pool. Their addresses differ in the first three
// numbers.
var choice = poolManifest("auto", "cidr: 10.1.0.0/24") +
	poolManifest("conf", "cidr: 10.2.0.0/24, assignmentMode: Manual") +
	poolManifest("ns", "cidr: 10.3.0.0/24, assignmentMode: Manual, podNetwork: true") +
	poolManifest("pod", "cidr: 10.4.0.0/24, assignmentMode: Manual, podNetwork: true") +
	poolManifest("six", `cidr: "fd00:6::/120"`)

// from fails the test unless the addresses begin with these prefixes, in order.
func from(t *testing.T, res fixture.Result, want ...string) {
	t.Helper()
	got := res.Addrs()
	ok := len(got) == len(want)
	for i := range got {
		ok = ok && strings.HasPrefix(got[i].String(), want[i])
	}
	if !ok {
		t.Errorf("got %v, want addresses from %q", got, want)
	}
}

// The pod's annotation wins, then the namespace's, then the network configuration. Without any
// of them the automatic pools serve.
func TestAnnotationPrecedence(t *testing.T) {
	c := newCluster(t)
	c.pools(choice)
	n := c.node("node-a", nil)
	configured := object{"ipv4Pools": []string{"conf"}}
	for _, tt := range []struct {
		name    string
		pod, ns map[string]string
		conf    object
		want    []string
	}{
		{"nothing said", nil, nil, nil, []string{"10.1."}},
		{"the namespace's pool", nil, map[string]string{ipv4Pools: `["ns"]`}, configured, []string{"10.3."}},
		{"the pod's pool", map[string]string{ipv4Pools: `["pod"]`}, map[string]string{ipv4Pools: `["ns"]`}, configured, []string{"10.4."}},
		{"the configuration's families", nil, nil, dual, []string{"10.1.", "fd00:6:"}},
		{"the namespace's families", nil, map[string]string{ipFamilies: `["IPv6"]`}, dual, []string{"fd00:6:"}},
		{"the pod's families, the namespace's pool", map[string]string{ipFamilies: `["IPv4","IPv6"]`}, map[string]string{ipv4Pools: `["ns"]`, ipv6Pools: `["six"]`}, nil, []string{"10.3.", "fd00:6:"}},
		{
			"several given addresses of both families",
			map[string]string{ipAddrs: `["10.4.0.20","10.4.0.21","fd00:6::20","fd00:6::21"]`},
			nil, nil,
			[]string{"10.4.0.20", "10.4.0.21", "fd00:6::20", "fd00:6::21"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := n.in(t)
			n.c.namespace("annotated", nil, tt.ns)
			s := n.c.podIn("annotated", "web-"+fixture.Digest(tt.name)[:8], tt.pod)
			conf := n.conf(tt.conf, nil)
			res := n.add(conf, s)
			from(t, res, tt.want...)
			sameAddrs(t, "repeated", res.Addrs(), n.add(conf, s).Addrs())
			n.c.counts(len(tt.want))
			n.ok("DEL", conf, s)
			n.c.counts(0)
		})
	}
}

// A requested address that another pod has is not given out again, and the message names the
// other pod.
func TestGivenAddressInUse(t *testing.T) {
	c := newCluster(t)
	c.pools(choice)
	n := c.node("node-a", nil)
	first, second := c.pod("first", map[string]string{ipAddrs: `["10.4.0.9"]`}), c.pod("second", map[string]string{ipAddrs: `["10.4.0.10", "10.4.0.9"]`})
	n.add(n.conf(nil, nil), first)
	n.refused("ADD", n.conf(nil, nil), second, 11, "10.4.0.9", "shop/first", "node-a")
	c.counts(1) // all addresses or none (INV-11)
	n.ok("DEL", n.conf(nil, nil), first)
	n.add(n.conf(nil, nil), second)
	c.counts(2)
}

// Addresses that the runtime requests are served as well, unless an annotation names other
// addresses.
func TestGivenByTheRuntime(t *testing.T) {
	c := newCluster(t)
	c.pools(choice)
	n := c.node("node-a", nil)
	plain, both := c.pod("plain", map[string]string{ipFamilies: `["IPv6"]`}), c.pod("both", map[string]string{ipAddrs: `["10.4.0.9"]`})
	plain.IP, both.IP = "10.4.0.8", "10.4.0.10"
	from(t, n.add(n.conf(nil, nil), plain), "10.4.0.8")
	n.refused("ADD", n.conf(nil, nil), both, 7, "pod annotation "+ipAddrs, "use one of the two")
	c.counts(1)
}

// An invalid annotation is refused, and the error names it. A pod must not silently get another
// address than the requested one. The ways in which a value can be malformed are tested in agent/node.
func TestWrongAnnotations(t *testing.T) {
	c := newCluster(t)
	c.pools(choice)
	n := c.node("node-a", nil)
	for _, tt := range []struct {
		name    string
		pod, ns map[string]string
		words   []string
	}{
		{"broken JSON", map[string]string{ipv4Pools: "[pod]"}, nil, []string{"pod annotation " + ipv4Pools, "JSON"}},
		{"no JSON in the namespace", nil, map[string]string{ipv6Pools: "{}"}, []string{"namespace annotation " + ipv6Pools, "JSON"}},
		{"no interface is called so", map[string]string{ofNetworks: `{"typo@eth0": {}}`}, nil, []string{"no entry for eth0", "typo@eth0"}},
		{"a pool that does not exist", map[string]string{ipv4Pools: `["typo"]`}, nil, []string{"typo"}},
		{"a pool of the other family", map[string]string{ipv4Pools: `["six"]`}, nil, []string{"six"}},
		{"an address of no pool", map[string]string{ipAddrs: `["10.9.0.9"]`}, nil, []string{"10.9.0.9"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := n.in(t)
			n.c.namespace("annotated", nil, tt.ns)
			s := n.c.podIn("annotated", "web-"+fixture.Digest(tt.name)[:8], tt.pod)
			n.refused("ADD", n.conf(nil, nil), s, 7, tt.words...)
			n.c.counts(0)
			n.ok("DEL", n.conf(nil, nil), s)
		})
	}
	if calls := n.log.all(t); writes(calls) != 0 {
		t.Errorf("%d writes for requests that ask wrongly", writes(calls))
	}
}

// The selectors of a pool also apply if the pod names the pool.
func TestSelectors(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("any", "cidr: 10.1.0.0/24") +
		poolManifest("tenant", "cidr: 10.2.0.0/24, namespaceSelector: team=red") +
		poolManifest("rack", "cidr: 10.3.0.0/24, nodeSelector: rack=r1, assignmentMode: Manual, podNetwork: true"))
	in, out := c.node("node-a", map[string]string{"rack": "r1"}), c.node("node-b", nil)
	c.namespace("red", map[string]string{"team": "red"}, nil)
	c.namespace("blue", map[string]string{"team": "blue"}, nil)

	tenant := object{"ipv4Pools": []string{"tenant"}}
	from(t, in.add(in.conf(tenant, nil), c.podIn("red", "a", nil)), "10.2.")
	in.refused("ADD", in.conf(tenant, nil), c.podIn("blue", "a", nil), 7, "tenant", "team=red", "blue")

	rack := map[string]string{ipv4Pools: `["rack"]`}
	from(t, in.add(in.conf(nil, nil), c.podIn("blue", "b", rack)), "10.3.")
	out.refused("ADD", out.conf(nil, nil), c.podIn("blue", "c", rack), 7, "rack", "rack=r1", "node-b")
	given := map[string]string{ipAddrs: `["10.3.0.77"]`}
	out.refused("ADD", out.conf(nil, nil), c.podIn("blue", "d", given), 7, "10.3.0.77")
	sameAddrs(t, "a given address", []netip.Addr{netip.MustParseAddr("10.3.0.77")},
		in.add(in.conf(nil, nil), c.podIn("blue", "e", given)).Addrs())
	c.counts(3)
}
