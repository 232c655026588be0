// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/virt"
)

const multusNetworks = "k8s.v1.cni.cncf.io/networks"

// hosts are two Ready nodes in a cluster with KubeVirt.
type hosts struct {
	*cluster
	virt   *virt.KubeVirt
	a, b   *node
	agents []*agent // of a and b; none in direct mode
}

func newHosts(t *testing.T, withAgents bool) *hosts {
	t.Helper()
	h := &hosts{cluster: newCluster(t)}
	h.pools(dualPools +
		poolManifest("blue", "cidr: 10.5.0.0/24, gateway: first, assignmentMode: Manual") +
		poolManifest("rack", "cidr: 10.6.0.0/24, nodeSelector: rack=1, assignmentMode: Manual") +
		poolManifest("rest", "cidr: 10.7.0.0/24, nodeSelector: rack!=1, assignmentMode: Manual"))
	h.a, h.b = h.node("node-a", map[string]string{"rack": "1"}), h.node("node-b", nil)
	for _, n := range []*node{h.a, h.b} {
		n.setReady("True")
		if withAgents {
			h.agents = append(h.agents, n.startAgent())
		}
	}
	var err error
	h.virt, err = virt.Install(t.Context(), h.server)
	must(t, err)
	return h
}

func (n *node) setReady(is string) {
	n.t.Helper()
	_, err := n.c.core.CoreV1().Nodes().PatchStatus(n.t.Context(), n.name, []byte(`{"status": {"conditions": [{"type": "Ready", "status": "`+is+`"}]}}`))
	must(n.t, err)
}

// configure sets the IPAMConfiguration, and returns when both nodes go by it.
func (h *hosts) configure(spec string) {
	h.t.Helper()
	h.apply("{apiVersion: ipam.allod.io/v1alpha1, kind: IPAMConfiguration, metadata: {name: default}, spec: {" + spec + "}}")
	h.cached()
	h.restartAgents() // nothing shows that a watch has delivered a change
}

func (h *hosts) restartAgents() {
	for _, a := range h.agents {
		a.kill()
		a.start()
		a.awaitReady()
	}
}

// guest is a VM of one test.
type guest struct {
	*virt.VM
	*hosts
}

// guest creates a stopped VM.
func (h *hosts) guest(t *testing.T) guest {
	t.Helper()
	vm, err := h.virt.CreateVM(t.Context(), namespace, "vm-"+fixture.Digest(t.TempDir())[:8])
	must(t, err)
	return guest{vm, &hosts{cluster: h.in(t), virt: h.virt, a: h.a.in(t), b: h.b.in(t), agents: h.agents}}
}

// delLaunchers sends the DELs of the VM's launchers on a node.
func (g guest) delLaunchers(n *node) {
	g.t.Helper()
	held, err := g.library().HostAllocations(g.t.Context(), n.name)
	must(g.t, err)
	for _, h := range held {
		for _, o := range []block.Owner{h.Active, h.Alternate} {
			if o.VM == g.Name && o.Node == n.name {
				nicOn(o.Network, o.IfName).del(n, fixture.Sandbox{ContainerID: o.ContainerID, Namespace: o.Namespace, Pod: o.Pod, UID: o.PodUID})
			}
		}
	}
}

// start stops the VM, and starts it on a node.
func (g guest) start(on *node) fixture.Sandbox {
	g.t.Helper()
	g.delLaunchers(g.a)
	g.delLaunchers(g.b)
	must(g.t, g.Stop(g.t.Context()))
	pod, err := g.Start(g.t.Context(), on.name)
	must(g.t, err)
	return sandboxOf(pod)
}

// migrate begins a migration, and returns the sandbox of its target.
func (g guest) migrate(to *node) (fixture.Sandbox, *virt.Migration) {
	g.t.Helper()
	m, err := g.Migrate(g.t.Context(), to.name)
	must(g.t, err)
	return sandboxOf(m.Target), m
}

// startSuccessor gives the launcher on node a its addresses, and reserves them for another VM, which it starts on node b.
func (g guest) startSuccessor(launcher fixture.Sandbox) (addrs []netip.Addr, next guest, _ fixture.Sandbox) {
	g.t.Helper()
	const mac = "02:00:00:00:5c:01"
	addrs, next = eth0.add(g.a, launcher), g.guest(g.t)
	g.apply(fmt.Sprintf("{apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: next}, spec: {hosts: [{mac: %q, addresses: %s}]}}", mac, mustJSON(g.t, addrs)))
	g.cached()
	g.restartAgents()
	s := next.start(g.b)
	must(g.t, next.PatchInstance(g.t.Context(), object{"spec": object{
		"networks": []object{{"name": "default", "pod": object{}}},
		"domain":   object{"devices": object{"interfaces": []object{{"name": "default", "bridge": object{}, "macAddress": mac}}}},
	}}))
	return addrs, next, s
}

// nic is one interface of a VM, with the configuration of its network.
type nic struct {
	name      string
	ipam, top object
}

var eth0 = nic{name: "eth0", ipam: dual}

func nicOn(network, name string) nic {
	return nic{name, object{"ipv4Pools": []string{"blue"}}, object{"name": network}}
}

func (i nic) add(n *node, s fixture.Sandbox) []netip.Addr {
	n.t.Helper()
	s.IfName = i.name
	return n.add(n.conf(i.ipam, i.top), s).Addrs()
}

func (i nic) del(n *node, s fixture.Sandbox) {
	n.t.Helper()
	s.IfName = i.name
	n.ok("DEL", n.conf(i.ipam, i.top), s)
}

// slot reads the record of an address; the zero Slot if it is not allocated.
func (c *cluster) slot(a netip.Addr) block.Slot {
	c.t.Helper()
	found, err := c.library().Locate(c.t.Context(), a)
	if must(c.t, err); len(found) == 0 {
		return block.Slot{}
	}
	return found[0].Slot
}

// awaitOwners waits until the addresses belong to the VM, with these pods as owners.
func (g guest) awaitOwners(addrs []netip.Addr, active, alternate string) {
	g.t.Helper()
	var s block.Slot
	fixture.Await(g.t, "the owners are "+active+" and "+alternate, func() bool {
		return !slices.ContainsFunc(addrs, func(a netip.Addr) bool {
			s = g.slot(a)
			return s.Type != block.VM || s.Active.VM != g.Name || s.Active.Pod != active || s.Alternate.Pod != alternate
		})
	}, func() string { return string(mustJSON(g.t, s)) })
}

// same compares addresses and their order.
func (g guest) same(what string, got, want []netip.Addr) {
	g.t.Helper()
	if !slices.Equal(got, want) {
		g.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// other demands that got has none of the addresses in had.
func (g guest) other(what string, got, had []netip.Addr) {
	g.t.Helper()
	if slices.ContainsFunc(got, func(a netip.Addr) bool { return slices.Contains(had, a) }) {
		g.t.Errorf("%s: got %v, want none of %v", what, got, had)
	}
}

func (g guest) released(addrs []netip.Addr) {
	g.t.Helper()
	for _, a := range addrs {
		if s := g.slot(a); s.State == block.Allocated {
			g.t.Errorf("%s is still allocated: %+v", a, s)
		}
	}
}
