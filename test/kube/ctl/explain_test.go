// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// explain shows the addresses of each pod, or the reason why it has none and the remedy. It
// never writes (INV-12).
func TestExplain(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/30, blockSize: 30") + poolManifest("blue", `cidr: 10.65.0.0/24, nodeSelector: color == blue`) +
		poolManifest("named", "cidr: 10.66.0.0/24, assignmentMode: Manual")).ends(0)
	annotated := func(key, value string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { p.Annotations = map[string]string{"ipam.allod.io/" + key: value} }
	}
	web := start(t, "node-a", "web")
	mine := add(t, web, 1)[0].Addr
	report(t, web, corev1.PodRunning, mine)
	start(t, "node-a", "waits")
	start(t, "node-a", "blue", annotated("ipv4pools", `["blue"]`))
	start(t, "node-a", "static", annotated("ipAddrs", `["10.66.0.9"]`))
	start(t, "node-a", "slip", annotated("ipv4pool", `["blue"]`))
	start(t, "node-a", "host", func(p *corev1.Pod) { p.Spec.HostNetwork = true })
	start(t, "", "new")
	report(t, start(t, "node-a", "done"), corev1.PodSucceeded)
	thief := start(t, "node-b", "thief")
	report(t, thief, corev1.PodRunning, mine)
	two := start(t, "node-b", "two")
	report(t, two, corev1.PodRunning, netip.MustParseAddr("172.17.0.2"))
	gone := start(t, "node-b", "gone")
	left := add(t, gone, 1)[0].Addr
	vanish(t, gone)

	lease(t, "gc-1", lasting)
	through, p := o.through(nil)
	explain := func(name string, says ...string) result {
		t.Helper()
		return through.run("", "explain", "pod", "shop/"+name).ends(0, says...)
	}
	explain("web", "pod shop/web on node node-a, Running", "reports "+mine.String(), "kept: its pod exists", "the store and the pod agree").lacks("fails")
	explain("waits", "it has no address, and could get one now (10.64.0.", "v4 ", "if its network has the default configuration", "yes", "log of allod-agent on node node-a")
	explain("static", "could get one now (10.66.0.9", "POOL    SERVES eth0   WHY\nnamed   yes").lacks("v4 ", "blue")
	explain("blue", `asks for ipam.allod.io/ipv4pools: ["blue"]`, "an ADD for an IPv4 address fails: no eligible IP pool", "does not select node node-a")
	explain("slip", "an ADD for an IPv4 address fails", "pod annotation ipam.allod.io/ipv4pool: unknown")
	explain("host", "it has the addresses of its node")
	explain("new", "it is on no node yet")
	explain("done", "it has ended")
	explain("thief", "address "+mine.String()+": used by pod shop/thief on node node-b, and allocated to pod shop/web on node node-a", "delete the pod").lacks("agree")
	explain("two", "what it reports is of no pool here")
	add(t, two, 1)
	explain("two", "it reports other addresses than it has")
	del(t, two)
	explain("gone", "pod shop/gone, Gone", left.String(), "goes: its pod is gone", "there is no such pod")
	explain("never", "pod shop/never, Gone", "there is no such pod")
	add(t, start(t, "node-a", "more"), 2)
	explain("waits", "an ADD for an IPv4 address fails: pool v4 is full", "10.64.0.0/30", "add a pool")
	if _, writes := p.take(); len(writes) > 0 {
		t.Errorf("it writes: %q", writes)
	}
	o.run("", "explain", "pod", "web").ends(2)
}

// explain shows the annotations that count for each interface, and the entries that count for
// none.
func TestExplainNetworks(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0)
	web := start(t, "node-a", "web", func(p *corev1.Pod) {
		p.Annotations = map[string]string{
			"ipam.allod.io/ipv4pools": `["v4"]`,
			"ipam.allod.io/networks":  "{\n  \"lan\": {},\n  \"lab@net2\": {\"ipAddrs\": [\"10.64.0.9\"]},\n  \"lna\": {}\n}\n",
		}
	})
	for _, at := range [][2]string{{"net", "eth0"}, {"lan", "net1"}, {"lab", "net2"}, {"more", "net3"}} {
		web.Network, web.IfName = at[0], at[1]
		add(t, web, 1)
	}
	o.run("", "explain", "pod", "shop/web").ends(0,
		`asks for ipam.allod.io/networks: { "lan": {}, "lab@net2"`,
		`eth0        net       pod annotation ipam.allod.io/ipv4pools: ["v4"]`,
		`net1        lan       what its configuration says`,
		`net2        lab       ipAddrs of "lab@net2" in pod annotation ipam.allod.io/networks: ["10.64.0.9"]`,
		`net3        more      pod annotation ipam.allod.io/networks: no entry for net3`,
		`no interface of the pod is on a network of these entries: "lna" in pod annotation`)
	start(t, "node-a", "waits", func(p *corev1.Pod) {
		p.Annotations = map[string]string{"ipam.allod.io/networks": `{"net": {"ipv4pools": ["blue"]}}`}
	})
	o.run("", "explain", "pod", "shop/waits").ends(0, "an ADD for an IPv4 address fails", "pool blue: there is no such pool")
}

// Every command works without the permission to read pods and nodes. It names the missing
// permission and the unknown facts, and releases nothing.
func TestNoRightToPods(t *testing.T) {
	admin := administrator(t)
	var rules []rbacv1.PolicyRule
	for _, r := range granted(t) {
		if r.APIGroups[0] == v1alpha1.Group {
			rules = append(rules, r)
		}
	}
	o := account(t, "blind", rules)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0, "ippool/v4 hands out nothing: NotAdmitted") // pods may have its addresses
	admin.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0)
	web := start(t, "node-a", "web")
	a := add(t, web, 1)[0].Addr
	vanish(t, web)
	const nodes, pods = "needs the verb list on nodes", "needs the verb get on pods"
	o.run("", "check").ends(0, "0 problems", "Not checked", nodes)
	o.run("", "who-has", a.String()).ends(0, "shop/web", "kept: whether its pod exists cannot be told", pods)
	o.run("", "explain", "pod", "shop/web").ends(0, a.String(), pods)
	o.run("", "release", a.String()).ends(1, "nothing was changed", pods)
}
