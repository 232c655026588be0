// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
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
	wantCondition(t, "v4", active)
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
// delete names the users, and the pool cannot be applied with another CIDR.
func TestDeleteCompletes(t *testing.T) {
	o := administrator(t)
	v4 := poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")
	o.apply(v4).ends(0)
	attach(t, "node-a", "web", 1)
	must(t, raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Delete(t.Context(), "v4", metav1.DeleteOptions{}))
	o.run("", "delete", "ippool/v4").ends(1, "it is marked as deleted and allocates no new IPs, but is still in use: 1 IP is allocated")
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/23, blockSize: 28")).ends(1, "nothing was changed: ippool/v4: it is being deleted")
	o.apply(poolManifest("next", "cidr: 10.64.0.0/16")).ends(0, "warning: ippool/next is not active and assigns no IP addresses: CIDROverlap")
	detach(t, "node-a", "web")
	o.run("", "delete", "ippool/v4").ends(0, "ippool/v4 deleted")
	wantGone(t, v1alpha1.KindPool, "v4")
	wantCondition(t, "next", active)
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
		wantCondition(t, "new", active)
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

func TestDisabledHeirTakesOverAnUnusedPool(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("lan", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	o.apply(poolManifest("office", "cidr: 10.64.0.0/24, blockSize: 28, disabled: true")).ends(0)
	attach(t, "node-a", "web", 1)
	o.run("", "delete", "ippool/lan").ends(1, "pool office cannot replace it", "disabled")
	detach(t, "node-a", "web")
	o.run("", "delete", "ippool/lan").ends(0, "pool office takes over")
}

// apply brings back a pool that is being deleted, wherever the command is killed.
func TestApplyRestoresAPool(t *testing.T) {
	o := administrator(t)
	file := filepath.Join(t.TempDir(), "pool.yaml")
	lan := poolManifest("lan", "cidr: 10.64.0.0/24, blockSize: 28, ranges: [addresses: [10.64.0.0/25]]")
	must(t, os.WriteFile(file, []byte(lan), 0o600))
	pools := raw.Resource(v1alpha1.Resource(v1alpha1.KindPool))
	for write, killed := 1, true; killed; write++ {
		empty(t)
		o.apply(lan).ends(0)
		patch(t, v1alpha1.KindPool, "lan", `{"metadata":{"labels":{"team":"blue"},"annotations":{"note":"office"}}}`)
		web := attach(t, "node-a", "web", 1).V4[0]
		must(t, pools.Delete(t.Context(), "lan", metav1.DeleteOptions{}))
		if write == 1 {
			o.run("", "apply", "-f", file, "--dry-run").ends(0, "ippool/lan restored")
		}
		killed = o.killedAt(write, "apply", "-f", file)
		o.run("", "who-has", web.Addr.String()).ends(0, "shop/web")
		o.run("", "apply", "-f", file).ends(0).lacks("warning")

		wantCondition(t, "lan", active)
		stored, err := pools.Get(t.Context(), "lan", metav1.GetOptions{})
		must(t, err)
		if names := poolNames(t); names != "lan" || stored.GetLabels()["team"] != "blue" || stored.GetAnnotations()["note"] != "office" {
			t.Errorf("the pools are %s, and lan is %v", names, stored)
		}
		if next := attach(t, "node-b", "next", 1).V4[0]; next.Addr == web.Addr {
			t.Errorf("%s is given twice", web.Addr)
		}
		o.run("", "who-has", web.Addr.String()).ends(0, "shop/web")
		if t.Failed() {
			t.Fatalf("killed before write %d", write)
		}
	}
	o.run("", "check").ends(0).lacks("notice Pool", "notice Affinity")
}

func TestApplyRestoresAPoolWithAWaitingEdit(t *testing.T) {
	o := administrator(t)
	lan := poolManifest("lan", "cidr: 10.64.0.0/24, blockSize: 28")
	o.apply(lan).ends(0)
	web := attach(t, "node-a", "web", 1).V4[0]
	patch(t, v1alpha1.KindPool, "lan", `{"spec":{"cidr":"10.64.0.0/23"}}`)
	must(t, raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Delete(t.Context(), "lan", metav1.DeleteOptions{}))
	o.apply(lan).ends(0, "ippool/lan restored")
	wantCondition(t, "lan", active)
	o.run("", "who-has", web.Addr.String()).ends(0, "shop/web")
}

func TestApplyRestoresNoPoolThatCannotComeBack(t *testing.T) {
	o := administrator(t)
	lan := poolManifest("lan", "cidr: 10.64.0.0/24, blockSize: 28")
	o.apply(lan).ends(0)
	attach(t, "node-a", "web", 1)
	patch(t, v1alpha1.KindPool, "lan", `{"metadata":{"finalizers":["example.com/audit","`+v1alpha1.PoolFinalizer+`"]}}`)
	must(t, raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Delete(t.Context(), "lan", metav1.DeleteOptions{}))
	o.apply(lan).ends(1, "example.com/audit")

	o.apply(poolManifest("office", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	o.apply(lan).ends(1, "nothing was changed: ippool/lan: it is being deleted")
	if names := poolNames(t); names != "lan office" {
		t.Errorf("the pools are %s", names)
	}
}

func TestApplyKeepsTheListOfAnEarlierImport(t *testing.T) {
	o := administrator(t)
	list := func(name, mac, ip string) string {
		return fmt.Sprintf("---\n"+`{apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: %s}, spec: {hosts: [{mac: "02:00:00:00:00:%s", addresses: [10.64.0.%s]}]}}`+"\n", name, mac, ip)
	}
	o.apply(list("imported", "01", "1")).ends(0)
	o.apply(list("imported", "02", "2")).ends(1, "nothing was changed", "10.64.0.1", "--name")
	o.apply(list("imported", "01", "3")).ends(0, "configured")
	o.apply(list("imported", "03", "3")).ends(0, "configured")
	o.apply(list("imported", "02", "2")+list("moved", "03", "3")).ends(0, "configured", "created")
}
