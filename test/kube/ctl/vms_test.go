// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/virt"
	"github.com/allod/allod/vmipam"
)

// kubeVirt installs KubeVirt's kinds, unless they exist.
func kubeVirt(t testing.TB) *virt.KubeVirt {
	t.Helper()
	k, err := virt.Install(t.Context(), server)
	must(t, err)
	return k
}

// guest is a VM, with the steps of its kubelets and node agents.
type guest struct {
	*virt.VM
	t         testing.TB
	addresses int // of each interface
}

// newGuest creates a stopped VM for the time of the test.
func newGuest(t testing.TB, k *virt.KubeVirt, name string) guest {
	t.Helper()
	vm, err := k.CreateVM(t.Context(), namespace, name)
	must(t, err)
	vm.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": "net@net1"}
	t.Cleanup(func() { must(t, vm.Delete(context.Background())) })
	return guest{vm, t, 1}
}

// sandboxOf returns the owner of an interface of a launcher.
func sandboxOf(p *corev1.Pod, ifName string) block.Owner {
	uid := string(p.UID)
	return block.Owner{Network: "net", Namespace: p.Namespace, Pod: p.Name, PodUID: uid, ContainerID: "c-" + uid, IfName: ifName, Node: p.Spec.NodeName}
}

func (g guest) client() *vmipam.Client {
	lib, s := library(g.t)
	return vmipam.New(lib, s.Store(), nil)
}

// add does the ADD of an interface of a launcher. The pod reports the address of eth0.
func (g guest) add(p *corev1.Pod, ifName string) netip.Addr {
	g.t.Helper()
	live, err := kube.NewReader(server.Config())
	must(g.t, err)
	meta, err := live.Pod(g.t.Context(), p.Namespace, p.Name, "")
	must(g.t, err)
	o := sandboxOf(p, ifName)
	got, err := g.client().Attach(g.t.Context(), live, *meta.Launcher, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: g.addresses, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o,
	}}.ToRequest(), nil)
	must(g.t, err)
	if ifName == "eth0" {
		report(g.t, o, corev1.PodRunning, got.V4[0].Addr)
	}
	return got.V4[0].Addr
}

// start starts the VM, and returns the address of its eth0.
func (g guest) start(node string) netip.Addr {
	g.t.Helper()
	p, err := g.Start(g.t.Context(), node)
	must(g.t, err)
	return g.add(p, "eth0")
}

// stop stops the VM after the DEL of each interface.
func (g guest) stop() {
	g.t.Helper()
	del(g.t, sandboxOf(g.Pod, "eth0"))
	del(g.t, sandboxOf(g.Pod, "net1"))
	must(g.t, g.Stop(g.t.Context()))
}

// migrate begins a migration, up to the hand-off.
func (g guest) migrate(node string) *virt.Migration {
	g.t.Helper()
	m, err := g.Migrate(g.t.Context(), node)
	must(g.t, err)
	g.add(m.Target, "eth0")
	must(g.t, m.HandOff(g.t.Context()))
	return m
}
