// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"net/netip"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// The ADDs and DELs of launchers. test/kube/kubevirt replays whole migrations.
func TestKubeVirtLaunchers(t *testing.T) {
	for mode, withAgents := range map[string]bool{"agent": true, "direct": false} {
		t.Run(mode, func(t *testing.T) {
			h := newHosts(t, withAgents)
			for name, run := range map[string]func(guest){
				"networks change with a migration": changedNetworks,
				"requests":                         changedRequests,
				"an earlier launcher may run":      earlierLauncher,
				"a successor":                      successor,
				"addresses that cannot move":       pinnedAddresses,
				"decentralized migration":          decentralized,
				"a cancelled sendTo":               cancelledSendTo,
				"persistence is toggled":           toggled,
				"CHECK, GC and DEL":                otherVerbs,
			} {
				t.Run(name, func(t *testing.T) { run(h.guest(t)) })
			}
		})
	}
}

// successor replaces a VM by another one, whose MAC address has the reservation.
func successor(old guest) {
	launcher, ctx := old.start(old.a), old.t.Context()
	addrs, next, s := old.startSuccessor(launcher)
	old.b.refused("ADD", old.b.conf(dual, nil), s, 11, "stays with its owner")

	// The VM and its launcher are deleted by force, on a node that cannot stop the sandbox.
	old.a.setReady("Unknown")
	must(old.t, old.Delete(ctx))
	old.b.refused("ADD", old.b.conf(dual, nil), s, 11, "is not Ready")
	old.awaitOwners(addrs, launcher.Pod, "")

	old.a.setReady("True")
	eth0.del(old.a, launcher)
	next.same("the successor", eth0.add(old.b, s), addrs)
	next.awaitOwners(addrs, s.Pod, "")
}

func changedNetworks(g guest) {
	g.Annotations = map[string]string{multusNetworks: "lan, lan, lab@podlab"}
	source := g.start(g.a)
	first, second, lab := nicOn("lan", "net1").add(g.a, source), nicOn("lan", "net2").add(g.a, source), nicOn("lab", "podlab").add(g.a, source)
	g.other("the second interface on a network", second, first)

	g.Annotations[multusNetworks] = `[{"interface": "podz"}, {"interface": "poda"}, {"interface": "podnew"}, {"interface": "podlab"}]`
	target, _ := g.migrate(g.b)
	g.same("net1, renamed", nicOn("lan", "podz").add(g.b, target), first)
	g.same("net2, renamed", nicOn("lan", "poda").add(g.b, target), second)
	g.same("repeated", nicOn("lan", "podz").add(g.b, target), first)
	plugged, moved := nicOn("lab", "podnew").add(g.b, target), nicOn("dmz", "podlab").add(g.b, target)
	g.other("a new interface", plugged, slices.Concat(first, second, lab))
	g.same("a new network with the same pool", moved, lab)
	g.awaitOwners(slices.Concat(first, second, lab), source.Pod, target.Pod)
	g.awaitOwners(plugged, target.Pod, "")
}

func changedRequests(g guest) {
	v4 := nic{name: "eth0"}
	one := v4.add(g.a, g.start(g.a))
	both := eth0.add(g.b, g.start(g.b))
	g.same("IPv4 beside a new family", both[:1], one)

	g.Annotations = map[string]string{ipv4Pools: `["blue"]`}
	target, _ := g.migrate(g.a)
	g.same("another pool for a running guest", eth0.add(g.a, target), both)
	blue := eth0.add(g.a, g.start(g.a))
	if !netip.MustParsePrefix("10.5.0.0/24").Contains(blue[0]) || blue[1] != both[1] {
		g.t.Errorf("another IPv4 pool at a restart: got %v after %v", blue, both)
	}
	g.released(one)

	g.Annotations = map[string]string{ipAddrs: `["10.5.0.99", "10.5.0.98"]`}
	given := []netip.Addr{netip.MustParseAddr("10.5.0.99"), netip.MustParseAddr("10.5.0.98")}
	g.same("given addresses", v4.add(g.b, g.start(g.b)), given)
	g.released(blue)
	target, _ = g.migrate(g.a)
	g.same("given addresses at the target", v4.add(g.a, target), given)
	g.a.refused("ADD", g.a.conf(nil, nil), g.pod("rival", g.Annotations), 11, "VM shop/"+g.Name)
}

func earlierLauncher(g guest) {
	ctx, conf := g.t.Context(), g.b.conf(dual, nil)
	old := g.start(g.a)
	addrs := eth0.add(g.a, old)
	must(g.t, g.DeleteInstance(ctx))
	g.a.refused("ADD", g.a.conf(dual, nil), again(old), 11, "has no VirtualMachineInstance shop/"+g.Name)
	pod, err := g.Start(ctx, g.b.name)
	must(g.t, err)
	next := sandboxOf(pod)
	g.a.refused("ADD", g.a.conf(dual, nil), again(old), 11, "started again")
	g.b.refused("ADD", conf, next, 11, old.Pod, "has not ended")
	g.a.setReady("Unknown")
	g.deletePod(old)
	g.b.refused("ADD", conf, next, 11, "node-a is not Ready", "out-of-service")
	g.a.setReady("True")
	if g.agents == nil { // direct mode does not wait
		g.b.refused("ADD", conf, next, 11, "node-a has not removed the sandbox", "leakGracePeriod")
		eth0.del(g.a, old)
	} else {
		answer := make(chan fixture.Answer, 1)
		go func() { answer <- g.b.call("ADD", conf, next) }()
		fixture.Await(g.t, "the ADD waits", func() bool { return fixture.CountWaits(g.agents[1].logged(), next.Pod) > 0 }, g.agents[1].logged)
		eth0.del(g.a, old)
		must(g.t, (<-answer).Err())
	}
	g.same("after the DEL", eth0.add(g.b, next), addrs)
	eth0.del(g.a, old)
	g.awaitOwners(addrs, next.Pod, "")
}

func pinnedAddresses(g guest) {
	bridge := nic{"eth0", object{"ipv4Pools": []string{"blue"}, "mask": "block"}, object{"type": "bridge", "mode": nil, "name": "bridged"}}
	for setting, i := range map[string]nic{
		`mask "block"`: bridge,
		"nodeSelector": {"eth0", object{"ipv4Pools": []string{"rack", "rest"}}, object{"name": "racks"}},
	} {
		addrs := i.add(g.a, g.start(g.a))
		g.same("a restart on the same node", i.add(g.a, g.start(g.a)), addrs)
		target, _ := g.migrate(g.b)
		g.b.refused("ADD", g.b.conf(i.ipam, i.top), target, 7, addrs[0].String(), setting, "kubeVirtVMAddressPersistence")
		g.other("a restart on another node", i.add(g.b, g.start(g.b)), addrs)
		g.released(addrs)
	}
}

func decentralized(g guest) {
	receiver, before := g.start(g.a), len(g.held())
	must(g.t, g.PatchInstance(g.t.Context(), object{"status": object{"migrationState": object{
		"sourceState": object{"virtualMachineInstanceUID": "of-another-cluster"},
	}}}))
	g.a.refused("ADD", g.a.conf(nil, nil), receiver, 7, "decentralized", "kubeVirtVMAddressPersistence to Disabled")
	g.counts(before)
}

// KubeVirt leaves the state of a cancelled decentralized migration in the sender's VMI until the hand-off of
// the next migration, which comes after the target's ADD.
func cancelledSendTo(g guest) {
	source := g.start(g.a)
	addrs := eth0.add(g.a, source)
	must(g.t, g.PatchInstance(g.t.Context(), object{"status": object{"migrationState": object{
		"sourceState": object{"migrationUID": "cancelled", "virtualMachineInstanceUID": g.InstanceUID},
		"targetState": object{"syncAddress": "192.0.2.1:9185", "virtualMachineInstanceUID": "of-another-cluster"},
	}}}))
	target, _ := g.migrate(g.b)
	g.same("the next migration", eth0.add(g.b, target), addrs)
	g.awaitOwners(addrs, source.Pod, target.Pod)
}

// Case K35: the target gets the address that the guest really has.
func toggled(g guest) {
	first := g.start(g.a)
	kept := eth0.add(g.a, first)
	g.configure("kubeVirtVMAddressPersistence: Disabled")
	g.same("a repeated ADD", eth0.add(g.a, first), kept)
	target, _ := g.migrate(g.b)
	ordinary := eth0.add(g.b, target)
	g.other("a target without persistence", ordinary, kept)
	eth0.del(g.b, target)
	g.released(ordinary)
	eth0.del(g.a, first)

	source := g.start(g.a)
	inUse := eth0.add(g.a, source)
	g.other("a start without persistence", inUse, kept)
	g.configure("kubeVirtVMAddressPersistence: Enabled")
	if g.agents != nil {
		g.awaitOwners(inUse, source.Pod, "")
	}
	target, _ = g.migrate(g.b)
	g.same("a target with persistence", eth0.add(g.b, target), inUse)
	g.awaitOwners(inUse, source.Pod, target.Pod)
	g.released(kept)
}

// Case S4: a DEL needs neither VM nor VMI.
func otherVerbs(g guest) {
	i, source := nicOn("verbs", "eth0"), g.start(g.a)
	addrs := i.add(g.a, source)
	target, _ := g.migrate(g.b)
	i.add(g.b, target)
	check := object{"name": "verbs", "prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": addrs[0].String() + "/24"}}}}
	g.a.ok("CHECK", g.a.conf(i.ipam, check), source)
	g.b.ok("CHECK", g.b.conf(i.ipam, check), target)
	g.b.ok("GC", g.b.conf(i.ipam, object{"name": "verbs", "cni.dev/valid-attachments": []any{}}), fixture.Sandbox{})
	g.awaitOwners(addrs, source.Pod, "")
	must(g.t, g.Delete(g.t.Context()))
	i.del(g.a, source)
	g.awaitOwners(addrs, "", "")
	g.a.refused("CHECK", g.a.conf(i.ipam, check), source, 100, "is kept for VM shop/"+g.Name)
}

// Case D11: the store loses the address of a running VM, and the VM gets it back. An agent that starts
// beside the target of a migration sees no conflict in the shared address.
func TestKubeVirtAdoption(t *testing.T) {
	g := newHosts(t, true).guest(t)
	ctx, source := t.Context(), g.start(g.a)
	addrs := eth0.add(g.a, source)
	for _, kind := range []string{v1alpha1.KindHandle, v1alpha1.KindBlock} {
		must(t, g.kinds.Resource(v1alpha1.Resource(kind)).DeleteCollection(ctx, deleteNow, everything))
	}
	eth0.del(g.a, g.a.pod("any")) // the agent reads its blocks
	g.awaitOwners(addrs, source.Pod, "")

	target, _ := g.migrate(g.b)
	g.same("the target", eth0.add(g.b, target), addrs)
	status := mustJSON(t, object{"status": object{"phase": "Running", "podIP": addrs[0]}})
	_, err := g.core.CoreV1().Pods(namespace).Patch(ctx, target.Pod, types.MergePatchType, status, metav1.PatchOptions{}, "status")
	must(t, err)
	g.restartAgents()
	_, metrics := g.agents[1].get("/metrics")
	wantWords(t, "the metrics", metrics, `ipam_adopt_addresses_total{result="conflict"} 0`)
}
