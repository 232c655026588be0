// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/virt"
)

// onlyForVMs reports whether a permission is unused in a cluster without VMs.
func onlyForVMs(right string) bool {
	return strings.HasSuffix(right, ".kubevirt.io") || strings.HasPrefix(right, "get ipamhandles.")
}

// guests is a cluster with the parts of a collector in this process, because the grace period of
// VMs needs a fake clock. The parts use the account of the manifest.
type guests struct {
	*cluster
	cfg   *rest.Config
	cache *ownerlookup.Cache
	virt  *virt.KubeVirt
}

// nobody is a VM that never exists.
var nobody = block.Owner{Namespace: "default", VM: "nobody", VMUID: "1"}

// KubeVirt comes after the collector, has VMs, and is removed. That needs every permission for VMs.
func TestKubeVirtCollector(t *testing.T) {
	t.Parallel()
	g := &guests{cluster: newCluster(t)}
	g.node(t, "node-a")
	g.apply(t, v1alpha1.KindPool, "vms", "cidr: 10.1.0.0/24")
	_, err := g.library.ReconcilePools(t.Context())
	must(t, err)
	var used map[string]bool
	g.cfg, used = g.account(t)
	g.cache, err = ownerlookup.New(g.cfg, slog.New(slog.NewTextHandler(t.Output(), nil)))
	must(t, err)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	running.Go(func() { _ = g.cache.Run(ctx) })

	g.awaitUnknown(t)
	g.virt, err = virt.Install(ctx, g.server)
	must(t, err)
	g.awaitEarlyPass(t)
	kept := g.lives(t)
	listed, err := ownerlookup.List(ctx, g.cfg, func(int) {})
	must(t, err)
	if err := listed.ListVMs(ctx); err != nil || listed.VM(nobody).Is != owner.Absent {
		t.Errorf("listed: %+v, %v", listed.VM(nobody), err)
	}
	must(t, g.virt.Remove(ctx))
	g.collect(t, kept) // the watches may have seen the deletions, and not yet their own end
	g.awaitUnknown(t)
	g.collect(t, kept)

	stop()
	running.Wait()
	for _, right := range granted(t) {
		if onlyForVMs(right) && !used[right] {
			t.Errorf("%s is granted and not used", right)
		}
	}
	g.withoutRights(t, kept)
}

// lives ends with one stopped VM, and returns its address.
func (g *guests) lives(t *testing.T) netip.Addr {
	ctx := t.Context()
	stopped, kept := g.launch(t, "stopped")
	deleted, second := g.launch(t, "deleted")
	unplugged, third := g.launch(t, "unplugged")
	g.collect(t, kept, second, third) // writes the missing intents

	must(t, stopped.Orphan(ctx))
	must(t, stopped.Adopt(ctx))
	g.awaitEarlyPass(t)
	g.awaitVM(t, kept, owner.VM{Is: owner.Present, Running: string(stopped.InstanceUID), AdoptedBy: string(stopped.UID)})
	g.collect(t, kept, second, third)

	must(t, stopped.Stop(ctx))
	must(t, deleted.Delete(ctx))
	must(t, g.virt.SetPhase(ctx, unplugged.Pod, corev1.PodSucceeded)) // KubeVirt does not notice
	g.awaitVM(t, kept, owner.VM{Is: owner.Present})
	g.awaitVM(t, second, owner.VM{Is: owner.Absent})
	last := gc.HoldersOf(third, g.slot(t, third))[1]
	g.await(t, "the cache has no running launcher", func() bool { return g.cache.Owners(last)[0] == owner.Absent }, g.fault)
	g.collect(t, kept, third) // cases K43, K44
	if g.slot(t, kept).Active.HasPod() || g.slot(t, third).Active.HasPod() {
		t.Fatalf("dead owners are left (case D18): %v", g.held(t, "vms"))
	}
	g.collect(t, kept, third) // no launcher runs, so the guest does not

	must(t, unplugged.Stop(ctx))
	pod, err := unplugged.Start(ctx, "node-a")
	must(t, err)
	must(t, g.virt.SetPhase(ctx, pod, corev1.PodRunning))
	g.awaitVM(t, third, owner.VM{Is: owner.Present, Running: string(unplugged.InstanceUID)})
	report := func(ips string) {
		status := fmt.Sprintf(`{"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network-status": %q}}}`, `[{"ips": [`+ips+`]}]`)
		_, err := g.core.CoreV1().Pods(pod.Namespace).Patch(ctx, pod.Name, "application/merge-patch+json", []byte(status), metav1.PatchOptions{})
		must(t, err)
	}
	report(`"` + third.String() + `"`)
	g.collect(t, kept, third) // INV-2
	report("")
	g.collect(t, kept) // case K38
	return kept
}

// withoutRights runs a replica with a ClusterRole from before VMs. It is ready and collects pods.
func (g *guests) withoutRights(t *testing.T, kept netip.Addr) {
	roles := g.core.RbacV1().ClusterRoles()
	role, err := roles.Get(t.Context(), "allod-gc", metav1.GetOptions{})
	must(t, err)
	role.Rules = slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return onlyForVMs("get " + r.Resources[0] + "." + r.APIGroups[0]) })
	_, err = roles.Update(t.Context(), role, metav1.UpdateOptions{})
	must(t, err)
	g.await(t, "the role counts", func() bool {
		_, err := g.cache.Live().VM(t.Context(), nobody)
		return strings.Contains(fmt.Sprint(err), "needs the verb get on virtualmachines")
	}, g.fault)
	g.attach(t, "deleted-node", "gone", "95f1c2d4-0c1e-4f6d-8b2a-000000000001", "vms")
	r := g.start(t, "old")
	g.only = r
	g.await(t, "the replica names the missing rights, is ready, and has released the pod's address", func() bool {
		told := strings.Contains(r.Log(), "permissions are missing")
		code, _, _ := r.Get(t.Context(), "/readyz")
		return told && code == http.StatusOK && len(g.held(t, "vms")) == 1
	}, r.Log)
	if s := g.slot(t, kept); s.State != block.Allocated {
		t.Errorf("the address of the VM is %+v", s)
	}
}

// launch starts a VM and gives it an address, without an intent.
func (g *guests) launch(t *testing.T, name string) (*virt.VM, netip.Addr) {
	t.Helper()
	vm, err := g.virt.CreateVM(t.Context(), "default", name)
	must(t, err)
	pod, err := vm.Start(t.Context(), "node-a")
	must(t, err)
	must(t, g.virt.SetPhase(t.Context(), pod, corev1.PodRunning))
	got, o := g.attach(t, "node-a", pod.Name, string(pod.UID), "vms"), podOwner("node-a", pod.Name, string(pod.UID))
	o.VM, o.VMUID, o.VMIUID = name, string(vm.UID), string(vm.InstanceUID)
	u := block.OwnerUpdate{Type: new(block.VM), Handle: new(block.HandleID("net.default-" + name)), Active: &o}
	_, err = g.library.SetOwner(t.Context(), got.Addr, u, block.OwnerPrecondition{Seq: got.Seq})
	must(t, err)
	h := owner.Holder{Type: block.Workload, Owner: o}
	g.await(t, "the cache has the launcher", func() bool { return g.cache.Owners(h)[0] == owner.Present }, g.fault)
	return vm, got.Addr
}

func (g *guests) slot(t *testing.T, a netip.Addr) block.Slot {
	t.Helper()
	got, err := g.library.AssignmentAttributes(t.Context(), a)
	must(t, err)
	return got.Slot
}

func (g *guests) fault() string { return fmt.Sprint(g.cache.VMFault()) }

func (g *guests) awaitEarlyPass(t *testing.T) {
	t.Helper()
	select {
	case <-g.cache.VMsChanged():
	case <-time.After(fixture.Patience):
		t.Fatal("no early pass was asked for: ", g.fault())
	}
}

// awaitVM waits until the cache has this state of a VM. A single read must find the same.
func (g *guests) awaitVM(t *testing.T, a netip.Addr, want owner.VM) {
	t.Helper()
	s := g.slot(t, a)
	g.await(t, fmt.Sprintf("%s is %+v", s.Active.VM, want), func() bool { return reflect.DeepEqual(g.cache.VM(s.Active), want) }, g.fault)
	some, err := ownerlookup.Read(t.Context(), g.cfg, gc.HoldersOf(a, s))
	must(t, err)
	if got := some.VM(s.Active); !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, want %+v: %v", got, want, some.VMFault())
	}
}

// awaitUnknown waits until the watches miss KubeVirt. A single read must miss it too.
func (g *guests) awaitUnknown(t *testing.T) {
	t.Helper()
	const advice = "check that the CRDs of kubevirt.io are installed"
	g.await(t, "VMs are unknown", func() bool { return g.cache.VM(nobody).Is == owner.Unknown && strings.Contains(g.fault(), advice) }, g.fault)
	some, err := ownerlookup.Read(t.Context(), g.cfg, []owner.Holder{{Type: block.VM, Owner: nobody}})
	must(t, err)
	if got := some.VM(nobody); got.Is != owner.Unknown || !strings.Contains(fmt.Sprint(some.VMFault()), advice) {
		t.Errorf("read %+v, %v", got, some.VMFault())
	}
}

// collect lets a grace period pass. Then exactly these addresses must be left, each with its intent.
func (g *guests) collect(t *testing.T, want ...netip.Addr) {
	t.Helper()
	as, err := kubestore.New(g.cfg, kubestore.Options{})
	must(t, err)
	defer as.Close()
	clock := clocktesting.NewFakeClock(time.Now())
	must(t, gc.NewRunner(gc.Options{
		Store: as.Store(), Client: ipam.New(as.Store(), ipam.Options{Clock: as}), Clock: clock,
		Owners: g.cache, Live: g.cache.Live(), Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}).Once(t.Context(), clock.Step))
	intents, err := g.store.Store().Handles.List(t.Context(), datastore.Query{Strict: true})
	must(t, err)
	held := g.held(t, "vms")
	lost := func(a netip.Addr) bool { _, is := held[a.String()]; return !is }
	if len(held) != len(want) || len(intents) != len(want) || slices.ContainsFunc(want, lost) {
		t.Fatalf("left are %v and %d intents, want %v", held, len(intents), want)
	}
}
