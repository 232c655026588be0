// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/virt"
	"github.com/allod/allod/vmipam"
)

var _ = Describe("the commands with KubeVirt and the operator's role", Ordered, ContinueOnFailure, func() {
	var (
		t    testing.TB
		k    *virt.KubeVirt
		o    *operator
		db   guest      // runs on node-a
		addr netip.Addr // of db
	)
	run := func(line string, args ...any) result {
		GinkgoHelper()
		return o.run("", strings.Fields(fmt.Sprintf(line, args...))...)
	}
	BeforeAll(func() { k = kubeVirt(GinkgoTB()) })
	BeforeEach(func() {
		t = GinkgoTB()
		empty(t)
		o = account(t, "vms", nil)
		o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, vxlanMode: Always") +
			apiserver.Manifest(v1alpha1.KindConfiguration, "default", "nodeNetwork: Enabled")).ends(0)
		node(t, "node-a", "machine-a", true)
		node(t, "node-b", "machine-b", true)
		lease(t, "gc-1", lasting)
		db = newGuest(t, k, "db")
		addr = db.start("node-a")
	})

	It("follow a VM through a migration and a stop, without a finding or a write (cases S2, D20)", func(ctx SpecContext) {
		var calls *proxy
		o, calls = o.through(nil)
		const clean = "0 problems, 0 notices"
		m := db.migrate("node-b")
		both := fmt.Sprintf("migrating from node-a to node-b, pod %s on node-a, target %s on node-b", m.Source.Name, m.Target.Name)
		run("who-has %s", addr).ends(0, append(strings.Split(both, ", "), "VM shop/db")...).lacks("used by")
		run("show --addresses --node node-b").ends(0, "VM shop/db", both)
		run("explain vmi/db -n shop -o json").ends(0, `"state": "migrating"`, `"targetNode": "node-b"`, `"routedTo": "node-a"`, `"survivesMigration": "yes"`, `"findings": []`)
		o.explain("pod shop/%s", m.Target.Name).ends(0, "has the IP "+addr.String()+" from pool v4", "is not their active owner")
		run("check").ends(0, clean)

		By("keeping the finished source")
		must(t, m.Ready(ctx))
		lib, _ := library(t)
		slot, err := lib.AssignmentAttributes(ctx, addr)
		must(t, err)
		must(t, db.client().EnsureActiveVMOwnerAttrs(ctx, addr, slot.Alternate))
		must(t, m.Complete(ctx))
		del(t, sandboxOf(m.Source, "eth0"))
		report(t, sandboxOf(m.Source, "eth0"), corev1.PodSucceeded, addr)
		run("check").ends(0, clean)
		run("show --borrowed").ends(0, "running, pod "+m.Target.Name+" on node-b")

		By("stopping the VM")
		db.stop()
		run("check").ends(0, clean)
		run("show --ip %s -o json", addr).ends(0, `"vmState": "stopped"`)
		next, err := db.Start(ctx, "node-b")
		must(t, err)
		startReportingAgent(t, "node-b").useNetwork(t, "macvlan", `"type": "allod"`) // the pool has no gateway
		o.explain("pod shop/%s", next.Name).ends(0, "launcher of VM shop/db", "could get one now ("+addr.String()+",")
		o.explain("vm shop/db").ends(0, "shop/"+next.Name, "could get one now")
		o.explain("vm shop/other").ends(0, "does not exist")
		_, writes := calls.take()
		Expect(writes).To(BeEmpty())
	})

	It("report what is wrong, and release only a deleted VM's address from the report", func(ctx SpecContext) {
		lost, gone := newGuest(t, k, "lost"), newGuest(t, k, "gone")
		ofLost, ofGone := lost.start("node-a"), gone.start("node-a")
		must(t, lost.Stop(ctx))
		gone.stop()
		must(t, gone.Delete(ctx))
		must(t, db.migrate("node-b").Ready(ctx))
		report(t, start(t, "node-b", "third"), corev1.PodRunning, addr)
		handles := raw.Resource(v1alpha1.Resource(v1alpha1.KindHandle))
		must(t, handles.Delete(ctx, v1alpha1.HandleName("net.shop-lost"), deleteNow))

		text := []byte(run("check -o json").ends(3).out)
		type finding struct{ Code, Object string }
		var found struct{ Problems []finding }
		must(t, json.Unmarshal(text, &found))
		about := func(code string, a netip.Addr) finding { return finding{code, "address " + a.String()} }
		Expect(found.Problems).To(ConsistOf(about("LeakedAddress", ofGone), about("DeadOwner", ofLost), about("HandleIncomplete", ofLost),
			about("UsedByAnother", addr), about("OwnersNotSwapped", addr)))
		o.explain("vm shop/db").ends(0, "has left the guest in pod", "used by pod shop/third").lacks("shop/lost")
		run("show --addresses").ends(0, "deleted; Leaked: the VM was deleted. The IP is released 15m after the deletion")

		file := filepath.Join(t.TempDir(), "report.json")
		must(t, os.WriteFile(file, text, 0o600))
		o.run("", "release", "--from-report", file).ends(0, ofGone.String()+" (VM shop/gone) released", "1 released, 0 skipped")
		Expect(handles.List(ctx, everything)).To(HaveField("Items", HaveLen(1)), "only the intent of shop/db is left")
	})

	It("give one interface of a VM a new address, and only with --force (case K38)", func() {
		second := db.add(db.Pod, "net1")
		del(t, sandboxOf(db.Pod, "eth0")) // KubeVirt has not noticed the shutdown yet
		run("release %s", addr).ends(1, "nothing was changed", "its VM exists")
		run("release --force --dry-run %s", second).ends(0, "warning: pod "+db.Pod.Name+" may still use it")
		db.stop()
		run("release --handle net.shop-db").ends(1, "its VM exists (stopped)", "give a VM a new address, stop the VM")
		run("delete ippool/v4").ends(1, "VMs keep their addresses without a pod: VM shop/db")
		o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: "+addr.String())).ends(1, "belongs to VM shop/db")
		run("release --force %s", addr).ends(0, "(VM shop/db) released")
		Expect(db.start("node-a")).NotTo(Equal(addr))
		Expect(db.add(db.Pod, "net1")).To(Equal(second))
	})

	It("keep stopped and migrating VMs through a split and a renaming", func() {
		moving := newGuest(t, k, "moving")
		shared := moving.start("node-a")
		m := moving.migrate("node-b")
		db.stop()
		run("split ippool/v4 --into 2").ends(0)
		run("migrate rename-node node-b node-z --force").ends(0, "1 address")
		run("who-has %s", shared).onOneLine().ends(0, "target "+m.Target.Name+" on node-z")
		Expect(db.start("node-a")).To(Equal(addr))
	})

	It("give one inventory of a VM that runs, and then stops", func(ctx SpecContext) {
		const mac = "00:50:56:aa:bb:31"
		spec := fmt.Sprintf(`{"networks": [{"name": "office", "pod": {}}], "domain": {"devices": {"interfaces": [{"name": "office", "bridge": {}, "macAddress": %q}]}}}`, mac)
		for resource, merge := range map[string]string{"virtualmachineinstances": `{"spec": %s}`, "virtualmachines": `{"spec": {"template": {"spec": %s}}}`} {
			objects := raw.Resource(schema.GroupVersionResource{Group: vmipam.Group, Version: "v1", Resource: resource}).Namespace(namespace)
			suite.Must(objects.Patch(ctx, "db", types.MergePatchType, fmt.Appendf(nil, merge, spec), metav1.PatchOptions{}))
		}
		run("show addresses -A").onOneLine().ends(0, mac+" office sticky").lacks("note:")
		hosts := fmt.Sprintf(`hosts: [{name: db, mac: %q, addresses: [%s]}, {name: print, mac: "00:50:56:aa:bb:73", addresses: [10.64.0.73]}]`, mac, addr)
		o.apply(apiserver.Manifest(v1alpha1.KindReservation, "vms", hosts)).ends(0)
		expectInventory := func(state string) {
			GinkgoHelper()
			run("show addresses -A -o csv").ends(0, mac+",office,reserved").lacks("note:")
			run("show reservations -o csv").ends(0, fmt.Sprintf("db,%s,%s,,VM shop/db,shop,%s,", mac, addr, state), "10.64.0.73,,,,absent,").lacks("note:")
			run("who-has 0050.56AA.BB31").onOneLine().ends(0, "VM shop/db, "+state, addr.String()+" (reserved)", "IPReservation vms")
		}
		expectInventory("running")
		db.stop()
		expectInventory("stopped")
		run("who-has %s --at 14:05", mac).ends(2, "--at")
	})

	It("list the VMs to show many addresses", func() {
		many := newGuest(t, k, "many")
		many.addresses = 100
		many.start("node-b")
		through, p := o.through(nil)
		Expect(strings.Count(through.run("", "show", "--addresses").ends(0).out, "running, pod ")).To(Equal(101))
		calls, _ := p.take()
		Expect(calls).NotTo(ContainElement("get virtualmachines"))
	})

	DescribeTable("end a finding with the command that they print, and bring no other", func(setting string) {
		newGuest(t, k, "new")
		before := o.explain("vm shop/new").ends(0).out
		run("configure %s", setting).ends(0)
		advised := regexp.MustCompile(`configure --.*`).FindString(run("explain vm shop/new").ends(0).out)
		run("%s", advised).ends(0, "configured")
		Expect(o.explain("vm shop/new").out).To(Equal(before))
	}, Entry(nil, "--strict-affinity"), Entry(nil, "--kubevirt-vm-address-persistence Disabled"))

	It("say why a migration is refused", func(ctx SpecContext) {
		run("configure --strict-affinity").ends(0)
		m, err := db.Migrate(ctx, "node-b")
		must(t, err)
		o.explain("vm shop/db").ends(0, "survive a migration: no", "cannot move to node-b", "strictAffinity to false")
		o.explain("pod shop/%s", m.Target.Name).ends(0, "has no IP address", "strictAffinity").lacks("could get one")
	})

	It("take no VM for deleted if its kind is forbidden or missing (INV-2)", func(ctx SpecContext) {
		db.stop()
		unknown := func(why string) {
			GinkgoHelper()
			run("check").ends(3, "UnknownVirtualMachines", why, "1 problem, 0 notices")
			run("who-has %s", addr).ends(0, "it is unknown whether the VM exists", why)
			run("show --addresses").ends(0, "unknown", why)
			o.explain("vm shop/db").ends(0, "VM shop/db, unknown", addr.String(), why)
			run("release %s", addr).ends(1, "nothing was changed", why)
		}
		permitted := o
		o = account(t, "older", slices.DeleteFunc(granted(t), func(r rbacv1.PolicyRule) bool { return r.APIGroups[0] == vmipam.Group }))
		unknown("on virtualmachines")
		o = permitted
		must(t, k.Remove(ctx))
		unknown("the CRDs of kubevirt.io")
	})
})
