// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/test/fixture"
)

// forVMs reports whether only the requests of launchers need r.
func (r right) forVMs() bool { return r.group == "kubevirt.io" || r.resource == "ipamhandles" }

// optional reports whether ordinary pods do without r. test/kube/sticky uses the permissions for claims.
func (r right) optional() bool { return r.forVMs() || r.isForSpaces() || r.group == "k8s.cni.cncf.io" }

// Each right for VMs is needed, the ADD names it if it is missing, and nothing leaks (case C6).
func TestKubeVirtRights(t *testing.T) {
	t.Cleanup(func() { must(t, shared.ApplyFile(context.Background(), rbacFile())) })
	h := newHosts(t, false)
	h.a.log.mayLack, h.b.log.mayLack = true, true
	for _, r := range slices.DeleteFunc(rightsOf(t, rbacFile()), func(r right) bool { return !r.forVMs() }) {
		t.Run(r.String(), func(t *testing.T) {
			g := h.guest(t)
			s := g.start(g.a)
			if r.resource == "kubevirts" { // without it a target starts, but is not silenced
				targetAsksForBindingPlugins(g)
				return
			}
			if r.resource == "virtualmachines" {
				successorAsksForTheVM(g, s, r)
				return
			}
			if r.verb == "update" { // a second interface changes the intent
				nic{name: "net1"}.add(g.a, s)
			}
			before := len(g.held())
			give := g.a.withhold(r)
			g.a.refused("ADD", g.a.conf(nil, nil), s, 11, r.verb+" on "+r.resource)
			g.counts(before)
			give()
			g.awaitOwners(eth0.add(g.a, s), s.Pod, "")
		})
	}
}

func successorAsksForTheVM(old guest, launcher fixture.Sandbox, r right) {
	addrs, next, s := old.startSuccessor(launcher)
	eth0.del(old.a, launcher)
	must(old.t, old.Delete(old.t.Context()))
	give := old.b.withhold(r)
	old.b.refused("ADD", old.b.conf(dual, nil), s, 11, r.verb+" on "+r.resource)
	give()
	next.same("the successor", eth0.add(old.b, s), addrs)
}

func targetAsksForBindingPlugins(g guest) {
	must(g.t, g.PatchInstance(g.t.Context(), object{"spec": object{
		"networks": []object{{"name": "default", "pod": object{}}},
		"domain":   object{"devices": object{"interfaces": []object{{"name": "default", "binding": object{"name": "tap"}}}}},
	}}))
	target, _ := g.migrate(g.b)
	g.b.add(g.b.conf(nil, object{"type": "bridge", "mode": nil}), target)
	if calls := g.b.log.take(g.t); !needs(calls, "kubevirts", "list") {
		g.t.Errorf("the ADD has called %v", rights(calls))
	}
}

// The calls to the store that the life of a VM costs the agents. None of them lists all blocks.
func TestKubeVirtCalls(t *testing.T) {
	g := newHosts(t, true).guest(t)
	v4, ctx := nic{name: "eth0"}, t.Context()
	for _, a := range g.agents {
		a.add(a.conf(nil, nil), a.pod("on-"+a.name))
		if calls := a.log.take(t); slices.ContainsFunc(rights(calls), right.optional) {
			t.Errorf("%s has no VM, and its agent called %v", a.name, rights(calls))
		}
	}
	costs := func(a *agent, what string, wantReads, wantWrites int) {
		calls := slices.DeleteFunc(a.log.requests(t), func(c call) bool { return c.right().group != "ipam.allod.io" })
		t.Attr("figures", fmt.Sprintf("%s: %d reads, %d writes", what, reads(calls), writes(calls)))
		all := slices.ContainsFunc(calls, func(c call) bool { return c.right().verb == "list" && !c.query.Has("labelSelector") })
		if !a.log.late() && (all || reads(calls) > wantReads || writes(calls) > wantWrites) {
			t.Errorf("%s: want %d reads and %d writes at most: %+v", what, wantReads, wantWrites, calls)
		}
	}
	a, b := g.agents[0], g.agents[1]
	first := g.start(g.a)
	addrs := v4.add(g.a, first)
	costs(a, "first ADD of a VM", 4, 3)
	v4.del(g.a, first)
	costs(a, "DEL of a launcher", 1, 1)
	source := g.start(g.b)
	v4.add(g.b, source)
	costs(b, "ADD after a restart", 4, 1)
	target, m := g.migrate(g.a)
	v4.add(g.a, target)
	costs(a, "ADD of a target", 5, 1)
	must(t, m.HandOff(ctx))
	must(t, m.Ready(ctx))
	g.awaitOwners(addrs, target.Pod, source.Pod)
	fixture.Await(t, "the promotion is counted", func() bool {
		_, metrics := a.get("/metrics")
		return strings.Contains(metrics, `ipam_vm_promotions_total{result="ok"} 1`)
	}, a.logged)
	costs(a, "promotion", 2, 1)
}
