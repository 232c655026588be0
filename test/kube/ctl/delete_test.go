// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

func wantGone(t *testing.T, kind, name string) {
	t.Helper()
	_, err := raw.Resource(v1alpha1.Resource(kind)).Get(t.Context(), name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("%s %s is still there (%v)", kind, name, err)
	}
}

func left(t *testing.T, kind string) int {
	t.Helper()
	l, err := raw.Resource(v1alpha1.Resource(kind)).List(t.Context(), metav1.ListOptions{})
	must(t, err)
	return len(l.Items)
}

// delete removes a pool with its affinities and blocks, but only if no pod uses the pool.
func TestDeletePool(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28") + apiserver.Manifest(v1alpha1.KindConfiguration, "default", "strictAffinity: true") +
		apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.64.0.0/30]")).ends(0)
	attach(t, "node-a", "web", 1)
	attach(t, "node-b", "db", 1)
	through, p := o.through(nil)
	through.run("", "delete", "ipreservation/r", "ippool/v4").ends(1, "nothing was changed",
		"ippool/v4: it is still in use: 2 IPs are allocated", "apply it with disabled: true")
	if _, writes := p.take(); len(writes) != 0 {
		t.Errorf("it wrote %q", writes)
	}
	object(t, v1alpha1.KindReservation, "r")
	wantCondition(t, "v4", admitted)
	detach(t, "node-a", "web")
	detach(t, "node-b", "db")
	if left(t, v1alpha1.KindBlock) != 2 || left(t, v1alpha1.KindAffinity) != 2 {
		t.Fatal("the nodes have no blocks to lose")
	}
	o.run("", "delete", "ippool/v4", "ipreservation/r", "ipamconfiguration/default", "ippool/v4").
		ends(0, "ippool/v4 deleted\nipreservation/r deleted\nipamconfiguration/default deleted\n", "datastore: kubernetes ")
	for kind, name := range map[string]string{v1alpha1.KindPool: "v4", v1alpha1.KindReservation: "r", v1alpha1.KindConfiguration: "default"} {
		wantGone(t, kind, name)
	}
	if left(t, v1alpha1.KindBlock)+left(t, v1alpha1.KindAffinity) != 0 {
		t.Error("blocks or claims are left")
	}
	o.run("", "delete", "ippool/v4").ends(1, "ippool/v4: IPPool v4: not found", "nothing was changed")
	o.run("", "delete", "ipreservation/r").ends(1, "ipreservation/r: IPReservation r: not found")
}

// delete completes the deletion of any pool that is marked as deleted. If the pool is in use,
// delete names the users, and the pool cannot be applied.
func TestDeleteCompletes(t *testing.T) {
	o := administrator(t)
	v4 := poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")
	o.apply(v4).ends(0)
	attach(t, "node-a", "web", 1)
	must(t, raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Delete(t.Context(), "v4", metav1.DeleteOptions{}))
	o.run("", "delete", "ippool/v4").ends(1, "it is marked as deleted and allocates no new IPs, but is still in use: 1 IP is allocated")
	o.apply(v4).ends(1, "nothing was changed: ippool/v4: it is being deleted")
	o.apply(poolManifest("next", "cidr: 10.64.0.0/16")).ends(0, "warning: ippool/next is not active and assigns no IP addresses: CIDROverlap")
	detach(t, "node-a", "web")
	o.run("", "delete", "ippool/v4").ends(0, "ippool/v4 deleted")
	wantGone(t, v1alpha1.KindPool, "v4")
	wantCondition(t, "next", admitted)
}

// A pool with the same CIDR takes over the addresses, wherever the command is killed.
func TestDeleteRenamesAPool(t *testing.T) {
	o := administrator(t)
	for write, killed := 1, true; killed; write++ {
		empty(t)
		o.apply(poolManifest("old", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
		web := attach(t, "node-a", "web", 1).V4[0].Addr.String()
		o.apply(poolManifest("new", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
		killed = o.killedAt(write, "delete", "ippool/old")
		if left(t, v1alpha1.KindPool) > 1 {
			o.run("", "delete", "ippool/old").ends(0, "pool new takes over")
		}
		wantGone(t, v1alpha1.KindPool, "old")
		wantCondition(t, "new", admitted)
		o.run("", "who-has", web).ends(0, "shop/web", "new")
		if t.Failed() {
			t.Fatalf("killed before write %d", write)
		}
	}
}

func TestRenameWarnsOfAnotherGateway(t *testing.T) {
	o := administrator(t)
	const spec = "cidr: 10.64.0.0/24, blockSize: 28, gateway: "
	o.apply(poolManifest("a", spec+"10.64.0.1")).ends(0)
	attach(t, "node-a", "web", 1)
	o.apply(poolManifest("b", spec+"10.64.0.1")).ends(0)
	o.run("", "delete", "ippool/a").ends(0, "pool b takes over").lacks("warning")
	o.apply(poolManifest("c", spec+"10.64.0.254")).ends(0)
	o.run("", "delete", "ippool/b").ends(0, "pool c takes over", "warning", "10.64.0.1,")
}

// If another writer's finalizer holds a pool, delete waits up to its time limit and names the
// finalizer. A pool that lost its own finalizer is not removed before its blocks.
func TestDeleteHeld(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	attach(t, "node-a", "web", 1)
	detach(t, "node-a", "web")
	patch(t, v1alpha1.KindPool, "v4", `{"metadata":{"finalizers":["example.com/keep"]}}`)
	o.run("", "delete", "ippool/v4", "--timeout", "100ms").ends(1,
		"ippool/v4 is marked as deleted; waiting: finalizers that others have to remove: example.com/keep", "still exists after 100ms", "delete it again to complete that").lacks("deleted\n")
	if left(t, v1alpha1.KindBlock)+left(t, v1alpha1.KindAffinity) != 0 {
		t.Error("blocks or claims are left")
	}
	patch(t, v1alpha1.KindPool, "v4", `{"metadata":{"finalizers":null}}`)
	wantGone(t, v1alpha1.KindPool, "v4")

	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	attach(t, "node-a", "web", 1)
	detach(t, "node-a", "web")
	patch(t, v1alpha1.KindPool, "v4", `{"metadata":{"finalizers":null}}`)
	o.run("", "delete", "ippool/v4").ends(0, "ippool/v4 deleted")
	if left(t, v1alpha1.KindBlock)+left(t, v1alpha1.KindAffinity) != 0 {
		t.Error("blocks or claims are left")
	}
}

// A pool over the range of another CNI plugin records that plugin's pods. They do not keep it from being
// deleted, wherever the command is killed, and the next pool records them again.
func TestDeletePoolWithReportedAddresses(t *testing.T) {
	o := administrator(t)
	nobody(t)
	report(t, start(t, "node-a", "of-another-plugin"), corev1.PodRunning, netip.MustParseAddr("10.64.0.7"))
	v4 := poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")
	for write, killed := 1, true; killed; write++ {
		o.apply(v4).ends(0)
		o.run("", "who-has", "10.64.0.7").ends(0, "of-another-plugin")
		killed = o.killedAt(write, "delete", "ippool/v4")
		if left(t, v1alpha1.KindPool) > 0 {
			o.run("", "delete", "ippool/v4").ends(0)
		}
		if n := left(t, v1alpha1.KindPool) + left(t, v1alpha1.KindBlock) + left(t, v1alpha1.KindAffinity); n != 0 {
			t.Fatalf("%d objects are left after a kill at write %d", n, write)
		}
	}

	o.apply(v4 + apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 2")).ends(0)
	o.run("", "delete", "ippool/v4").ends(0, "ippool/v4 deleted")
}
