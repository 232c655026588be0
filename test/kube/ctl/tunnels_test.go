// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/tunnel"
)

// Each pool is one block, so that the addresses are known.
const (
	overlay4 = "cidr: 10.64.0.0/28, gateway: 10.64.0.0, vxlanMode: Always"
	overlay6 = "cidr: 'fd00:64::/124', vxlanMode: Always"
)

var vxlan4, vxlan6 = tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4}, tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V6}

// join makes a Node with the InternalIP 192.0.2.n. Like the node's agent, join then takes the tunnel
// addresses and publishes the endpoint.
func join(t testing.TB, name string, n byte) tunnel.Endpoint {
	t.Helper()
	underlay, object := netip.AddrFrom4([4]byte{192, 0, 2, n}), apiserver.Node(name)
	object.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: underlay.String()}}
	object, err := server.CreateNode(t.Context(), object)
	must(t, err)
	self := tunnel.NodeFacts{Name: name, UID: string(object.UID)}
	e := tunnel.Endpoint{
		Node: name, NodeUID: self.UID, Underlay: tunnel.PairOf(underlay), MAC: tunnel.MAC{0x66, 5: n}, MTU: 1450,
		Active: tunnel.VXLAN.Types(), Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")},
	}
	e.Addresses[tunnel.VXLAN] = tunnel.PairOf(takeTunnelAddress(t, self, vxlan4), takeTunnelAddress(t, self, vxlan6))
	publish(t, e)
	return e
}

func takeTunnelAddress(t testing.TB, n tunnel.NodeFacts, of tunnel.Type) netip.Addr {
	t.Helper()
	r := ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: n.Name}, Use: pool.UseTunnel, Segment: true, Type: of.AddressType(), Owner: n.AddressOwner(of)}
	r.Handle = ipam.TunnelHandle(r.Type, n.Name)
	if of.Family == pool.V6 {
		r.Num4, r.Num6 = 0, 1
	}
	c, _ := library(t)
	got, err := c.Assign(t.Context(), ipam.AssignRequest{AutoAssignRequest: r})
	must(t, err)
	return got.All()[0].Addr
}

func publish(t testing.TB, e tunnel.Endpoint) {
	t.Helper()
	o := v1alpha1.TunnelEndpoint{TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindTunnelEndpoint}}
	e.WriteTo(&o, time.Now())
	text, err := json.Marshal(o)
	must(t, err)
	must(t, server.Apply(t.Context(), text))
}

var _ = Describe("A cluster with tunnels:", func() {
	var (
		t testing.TB
		o *operator
		a tunnel.Endpoint
	)
	BeforeEach(func() {
		t = GinkgoTB()
		o = administrator(t)
		o.apply(poolManifest("v4", overlay4) + poolManifest("v6", overlay6)).ends(0)
		o.run("", "configure", "--node-network", "Enabled").ends(0, "nodeNetwork: unset -> Enabled").lacks("no effect")
		a = join(t, "node-a", 1)
	})

	It("show tunnels lists nodes and conditions, and writes nothing", func() {
		b := join(t, "node-b", 2)
		b.HostRoutes = []tunnel.HostRoute{{Addr: b.Addresses[tunnel.VXLAN].V4, Seq: 1}}
		b.Report(tunnel.Problemf(tunnel.KernelRefused, "one\ntwo\x1b[2J"))
		publish(t, b)
		watched, calls := o.through(nil)
		// The agents of new nodes have some seconds to appear.
		Eventually(func() string { return o.run("", "show", "tunnels").out }, fixture.Patience, time.Second).ShouldNot(ContainSubstring("AgentStarting"))
		watched.run("", "show", "tunnels").onOneLine().ends(0,
			"node-a 192.0.2.1 vxlan,vxlan-v6 10.64.0.1,fd00:64::1 1450 2 0 AgentNotRunning",
			"node-b 192.0.2.2 vxlan,vxlan-v6 10.64.0.2,fd00:64::2 1450 0 1 KernelRefused",
			"problem AgentMissing: nodes node-a, node-b",
			"problem KernelRefused: node node-b one?two?[2J", "run: allod-agent status")
		_, writes := calls.take()
		Expect(writes).To(BeEmpty(), "INV-12")

		const onlyA = `{"wireguard": "Disabled", "problems": [], "tunnels": [{"node": "node-a", "underlay": "192.0.2.1", "addresses": ["10.64.0.1", "fd00:64::1"], ` +
			`"networks": ["192.0.2.0/24"], "tunnels": ["vxlan", "vxlan-v6"], "standbyTunnels": [], ` +
			`"mac": "66:00:00:00:00:01", "mtu": 1450, "blocks": ["10.64.0.0/28", "fd00:64::/124"], "hostRoutes": [], "state": "Ready", "agentNotRunning": "no pod"}]}`
		Expect(o.run("", "show", "--tunnels", "--node", "node-a", "-o", "json").ends(0).out).To(MatchJSON(onlyA))
		o.run("", "show", "tunnels", "--node", "node-x").ends(1, `node "node-x" not found`, "node-a")
	})

	It("show tunnels compares the endpoints with the Nodes (case T23)", func() {
		node(t, "node-b", "machine-2", true)
		dropNode(t, "node-a")
		o.run("", "show", "tunnels").ends(0, "problem NodeMissing: node node-a", "NoEndpoint: node node-b")
		node(t, "node-a", "machine-1", false)
		o.run("", "show", "tunnels").ends(0, "NodeNotReady: node node-a", "belongs to an earlier Node").lacks("NodeMissing")
	})

	It("show tunnels and configure name a missing permission", func() {
		without := func(resource string) *operator {
			return account(t, "no-"+resource, slices.DeleteFunc(granted(t), func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, resource) }))
		}
		without("nodes").run("", "show", "tunnels").ends(0, "node-a", "needs the verb list on nodes").lacks("NodeMissing")
		without("nodereports").run("", "show", "tunnels").ends(0, "node-a", "probes: unknown", "nodereports")
		without("tunnelendpoints").run("", "show", "tunnels").ends(1, "needs the verb list on tunnelendpoints")
		without("tunnelendpoints").run("", "configure", "--wireguard", "Required").ends(0, "not checked for WireGuard", "unset -> Required")
	})

	It("configure warns of the nodes and pools for which WireGuard will not work", func() {
		o.run("", "configure", "--wireguard-port", "51821").ends(0, "no effect while wireguard is Disabled")
		o.run("", "configure", "--wireguard", "required", "--dry-run").ends(0, "without WireGuard now: node node-a", "to lose no packets")
		o.run("", "configure", "--wireguard", "preferred").ends(0, "unset -> Preferred").lacks("warning")
		o.run("", "show", "tunnels").ends(0, "wireguard: Preferred", "EndpointOutdated: node node-a", "(wireguard, wireguard-v6)")

		a.Active, a.PublicKey = a.Active|tunnel.WireGuard.Types(), tunnel.PublicKey{1}
		publish(t, a)
		o.run("", "show", "tunnels", "-o", "json").ends(0, a.PublicKey.String()).lacks("EndpointOutdated")
		o.run("", "configure", "--wireguard", "Required").ends(0).lacks("warning")

		o.apply(poolManifest("plain", "cidr: 10.66.0.0/24")).ends(0)
		o.run("", "configure", "--wireguard", "Required").ends(0, "warning: pool plain has neither")
		o.run("", "configure", "--wireguard", "Preferred", "--node-network", "Disabled").ends(0, "nothing is encrypted")
	})

	It("apply reserves the address of a node in a new pool, and check names the node (case T53)", func() {
		o.apply(poolManifest("lan", "cidr: 192.0.2.0/24, vxlanMode: Always")).ends(0)
		o.run("", "check").ends(3, "PoolRefused: node node-a", "192.0.2.1 of node node-a overlaps pool lan").lacks("HostAddressInPool")
		o.run("", "configure", "--node-network", "Disabled").ends(0)
		o.run("", "check").ends(0)
	})

	It("check, who-has and release keep a tunnel address as long as its node exists", func() {
		o.run("", "check").ends(0).lacks("LeakedAddress")
		Expect(o.run("", "show", "--addresses", "--node", "node-a").ends(0).out).To(And(
			MatchRegexp(`10.64.0.1 +allocated +vxlan-tunnel-addr-node-a +- +allod-vxlan +node-a +v4`),
			MatchRegexp(`fd00:64::1 +allocated +vxlan-v6-tunnel-addr-node-a +- +allod-vxlan +node-a +v6`)))
		for _, addr := range a.TunnelAddresses() {
			o.run("", "who-has", addr.String()).ends(0, "In use: the node exists")
			o.run("", "release", addr.String()).ends(1, "nothing was changed")
		}
		dropNode(t, "node-a")
		o.run("", "check").ends(0, "LeakedAddress", "vxlan-tunnel-addr-node-a", "vxlan-v6-tunnel-addr-node-a")
		o.run("", "who-has", "10.64.0.1").ends(0, "the node no longer exists")
		o.run("", "release", "10.64.0.1", "fd00:64::1").ends(0, "released")
	})

	It("rename-node gives the tunnel addresses to the new Node", func() {
		node(t, "node-z", "machine-1", true)
		dropNode(t, "node-a")
		o.run("", "migrate", "rename-node", "node-a", "node-z").ends(0, "2 blocks, 2 claims and 2 addresses")
		z, err := server.Core().CoreV1().Nodes().Get(t.Context(), "node-z", metav1.GetOptions{})
		must(t, err)
		c, _ := library(t)
		self := tunnel.NodeFacts{Name: z.Name, UID: string(z.UID)}
		Expect(c.HostAllocations(t.Context(), z.Name)).To(And(HaveLen(2), HaveEach(HaveField("Active", self.AddressOwner(vxlan4)))))
		Expect(tunnel.PairOf(takeTunnelAddress(t, self, vxlan4), takeTunnelAddress(t, self, vxlan6))).To(Equal(a.Addresses[tunnel.VXLAN]))
		o.run("", "check").ends(0).lacks("LeakedAddress")
	})

	It("split makes no tunnel address a gateway", func() {
		o.apply(poolManifest("small", "cidr: 10.65.0.0/30, blockSize: 31, gateway: 10.65.0.0, vxlanMode: Always")).ends(0)
		pod, kind := start(t, "node-b", "web"), vxlan4.AddressType()
		c, _ := library(t)
		_, err := c.AssignIP(t.Context(), ipam.AssignIPRequest{Addr: netip.MustParseAddr("10.65.0.2"), AutoAssignRequest: ipam.AutoAssignRequest{
			Host: pool.Node{Name: pod.Node}, Use: pool.UseTunnel, Type: kind, Handle: ipam.TunnelHandle(kind, pod.Node), Owner: tunnel.NodeFacts{Name: pod.Node}.AddressOwner(vxlan4),
		}})
		must(t, err)
		Expect(add(t, pod, 1)[0].Addr.String()).To(Equal("10.65.0.3"))
		o.run("", "split", "ippool/small", "--into", "2").ends(1, "vxlan-tunnel-addr-node-b", "exclude the address of a pod in the part")
		o.apply(apiserver.Manifest(v1alpha1.KindReservation, "gateway", "reservedCIDRs: [10.65.0.3/32]")).ends(0)
		del(t, pod)
		o.run("", "split", "ippool/small", "--into", "2", "--gateway", "10.65.0.3").ends(0, "10.65.0.2/31   10.65.0.3")
		o.run("", "who-has", "10.65.0.2").ends(0, "small-1", "In use: the node exists")
		o.run("", "show", "tunnels", "--node", "node-b", "-o", "json").ends(0, "10.65.0.2/31")
		o.run("", "check").ends(0)
	})

	It("delete says how to get the last tunnel addresses out of a pool", func() {
		pod := start(t, "node-a", "web")
		add(t, pod, 1)
		o.run("", "delete", "ippool/v4").ends(1, "until its pods are gone").lacks("only tunnel")
		del(t, pod)
		left := fmt.Sprintf("only tunnel addresses are left in it (%s of node node-a)\n  ", a.Addresses[tunnel.VXLAN].V4)
		o.run("", "delete", "ippool/v4").ends(1, left+"Apply it with disabled: true and add another pool", "vxlanMode to Never", "release --force")
		o.apply(poolManifest("v4", overlay4+", disabled: true")).ends(0)
		o.run("", "delete", "ippool/v4").ends(1, left+"Add another pool")
		o.apply(poolManifest("v4", "cidr: 10.64.0.0/28, gateway: 10.64.0.0, ipipMode: Always")).ends(0)
		o.run("", "delete", "ippool/v4").ends(1, "another pool with ipipMode, or set its ipipMode to Never")
		must(t, raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Delete(t.Context(), "v4", metav1.DeleteOptions{}))
		o.run("", "delete", "ippool/v4").ends(1, left+"Wait a moment")
		o.run("", "release", "--force", a.Addresses[tunnel.VXLAN].V4.String()).ends(0)
		o.run("", "delete", "ippool/v4").ends(0, "ippool/v4 deleted")
	})
})
