// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/containernetworking/cni/libcni"
	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/test/fixture"
)

// dualPools have a gateway, which ptp needs.
var dualPools = poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: 10.64.0.1") +
	poolManifest("v6", `cidr: "fd00:64::/120", blockSize: 124, gateway: "fd00:64::1"`)

var dual = object{"families": []string{"IPv4", "IPv6"}}

// runtime returns the container runtime of a node, in a namespace that can reach the API
// server.
func (n *node) runtime() *fixture.Runtime {
	n.t.Helper()
	server, err := url.Parse(n.c.server.Config().Host)
	must(n.t, err)
	run, _ := n.runtimeBy(server.Host)
	return run
}

// runtimeBy is runtime with another address of the API server in the node's kubeconfig. After
// cut no process listens at this address.
func (n *node) runtimeBy(server string) (run *fixture.Runtime, cut func()) {
	n.t.Helper()
	n.t.Setenv("ALLOD_CALL_LOG", n.log.path) // libcni passes its environment to plugins
	ns := newNetns(n.t, n.name)
	cut, err := ns.Forward(n.t.Context(), server, server)
	must(n.t, err)
	n.t.Cleanup(cut)
	return fixture.NewRuntime(ns, []string{binDir, cniDir}, n.t.TempDir(), n.t.Output()), cut
}

// ptp returns a network of the main plugin ptp.
func (n *node) ptp(ipam object) *libcni.NetworkConfigList {
	n.t.Helper()
	list, err := fixture.Network(mustJSON(n.t, object{
		"cniVersion": "1.1.0", "name": "k8s-pod-network", "plugins": []object{{"type": "ptp", "ipam": n.ipam(ipam)}},
	}))
	must(n.t, err)
	return list
}

// attach attaches a sandbox through the main plugin, and repeats the call while there was no
// time for it.
func (n *node) attach(run *fixture.Runtime, list *libcni.NetworkConfigList, s fixture.Sandbox) {
	n.t.Helper()
	_, err := run.Add(n.t.Context(), list, s)
	for err != nil && strings.Contains(err.Error(), context.DeadlineExceeded.Error()) {
		_, err = run.Add(n.t.Context(), list, s)
	}
	must(n.t, err)
}

// detach detaches a sandbox through the main plugin, and repeats the call while the DEL is
// queued for lack of time.
func (n *node) detach(run *fixture.Runtime, list *libcni.NetworkConfigList, s fixture.Sandbox) {
	n.t.Helper()
	must(n.t, run.Del(n.t.Context(), list, s))
	for fixture.OutOfTime(fixture.Call{Verb: "DEL", Sandbox: s}, fixture.Answer{}, n.state()) {
		must(n.t, run.Del(n.t.Context(), list, s))
	}
}

func newNetns(t *testing.T, what string) *fixture.Netns {
	t.Helper()
	ns, err := workspace.NewNetns(fixture.Digest(t.Name())[:12] + "-" + what)
	must(t, err)
	t.Cleanup(func() { _ = ns.Delete() }) // a test may have deleted it
	return ns
}

// bare returns the addresses of prefixes.
func bare(ps []netip.Prefix) []netip.Addr {
	var out []netip.Addr
	for _, p := range ps {
		out = append(out, p.Addr())
	}
	return out
}

func sameAddrs(t *testing.T, what string, want, got []netip.Addr) {
	t.Helper()
	less := func(a, b netip.Addr) int { return a.Compare(b) }
	if d := cmp.Diff(slices.SortedFunc(slices.Values(want), less), slices.SortedFunc(slices.Values(got), less),
		cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

// The life of a dual-stack pod under ptp: its interface has the addresses in the store, and
// after DEL nothing is left.
func TestLifecycle(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	run, list := n.runtime(), n.ptp(dual)
	must(t, run.Status(t.Context(), list))
	web, own := c.pod("web-0", nil), newNetns(t, "web-0")
	web.Netns = own.Path
	n.attach(run, list, web)
	has, err := own.Addrs("eth0")
	must(t, err)
	held := c.held()
	for _, a := range bare(has) {
		if held[a] != web.ContainerID {
			t.Errorf("eth0 has %s, which the API server says is of %q", a, held[a])
		}
	}
	if len(has) != 2 || len(held) != 2 {
		t.Errorf("eth0 has %v, the API server %v; want one address of each family", has, held)
	}
	must(t, run.Check(t.Context(), list, web))
	for range 2 { // the runtime may repeat it (INV-10)
		n.detach(run, list, web)
		c.counts(0)
	}
	c.settled()
}

// Case R2: DEL releases the addresses if the network namespace was deleted, and also without
// its path.
func TestDelWithoutNetns(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	run, list := n.runtime(), n.ptp(dual)
	for _, path := range []string{"", "gone"} {
		web, own := c.pod("web-"+path+"0", nil), newNetns(t, "web-"+path)
		web.Netns = own.Path
		n.attach(run, list, web)
		c.counts(2)
		must(t, own.Delete())
		if path == "" {
			web.Netns = ""
		}
		n.detach(run, list, web)
		c.counts(0)
	}
}

// Cases S1 and R3: the sandbox of a pod is made again without a DEL of the old one. In a full
// pool it gets the pod's address. Two late DELs release nothing: for the old container ID, and
// for an earlier pod of the same name.
func TestLateDel(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("small", "cidr: 10.99.0.0/30, blockSize: 30"))
	n := c.node("node-a", nil)
	conf := n.conf(nil, nil)
	old := c.pod("web-0", nil)
	first := n.add(conf, old)
	for _, name := range []string{"a", "b", "c"} {
		n.add(conf, c.pod(name, nil))
	}
	fresh := again(old)
	sameAddrs(t, "the new sandbox has", first.Addrs(), n.add(conf, fresh).Addrs())
	sameAddrs(t, "repeated, it has", first.Addrs(), n.add(conf, fresh).Addrs()) // case R5
	n.ok("DEL", conf, old)
	c.counts(4)
	if got := c.held()[first.Addrs()[0]]; got != fresh.ContainerID {
		t.Errorf("%s is of %q, want the new sandbox", first.Addrs()[0], got)
	}

	n.ok("DEL", conf, fresh)
	c.deletePod(old)
	successor := c.pod("web-0", nil) // of the same name
	n.add(conf, successor)
	for _, late := range []fixture.Sandbox{old, fresh} {
		n.ok("DEL", conf, late)
		c.counts(4)
	}
	n.ok("DEL", conf, successor)
	c.counts(3)
}

// GC releases the attachments of this node that the runtime does not know, and nothing of
// another node or another network. A missing list is an error, never an empty list.
func TestGC(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n, other := c.node("node-a", nil), c.node("node-b", nil)
	conf := n.conf(dual, nil)
	keep, lost, elsewhere, storage := c.pod("keep", nil), c.pod("lost", nil), c.pod("elsewhere", nil), c.pod("storage", nil)
	n.add(conf, keep)
	n.add(conf, lost)
	n.add(n.conf(dual, object{"name": "storage"}), storage)
	other.add(other.conf(dual, nil), elsewhere)
	c.counts(8)
	n.refused("GC", conf, fixture.Sandbox{}, 7, "cni.dev/valid-attachments")
	c.counts(8)
	valid := object{"cni.dev/valid-attachments": []object{{"containerID": keep.ContainerID, "ifname": "eth0"}}}
	for range 2 {
		n.ok("GC", n.conf(dual, valid), fixture.Sandbox{})
		c.counts(6)
	}
	for _, id := range c.held() {
		if id == lost.ContainerID {
			t.Error("GC left the attachment that the runtime does not know")
		}
	}
}

// CHECK compares the result with the API server.
func TestCheck(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.64.0.0/24"))
	n := c.node("node-a", nil)
	web, db := c.pod("web-0", nil), c.pod("db-0", nil)
	has := n.add(n.conf(nil, nil), web)
	others := n.add(n.conf(nil, nil), db)
	prev := func(a string) []byte {
		return n.conf(nil, object{"prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": a}}}})
	}
	n.ok("CHECK", prev(has.IPs[0].Address.String()), web)
	n.refused("CHECK", prev(others.IPs[0].Address.String()), web, 100, "belongs to", "db-0")
	n.refused("CHECK", prev("10.64.0.250/24"), web, 100, "10.64.0.250 is free")
	n.ok("DEL", n.conf(nil, nil), web)
	n.refused("CHECK", prev(has.IPs[0].Address.String()), web, 100, has.Addrs()[0].String())
}
