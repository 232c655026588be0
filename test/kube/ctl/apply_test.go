// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// The API server's defaults and omissions do not make a second apply see a change. These samples
// have empty, missing and set fields of each kind. agent/ctl/host applies all samples.
func TestApplySamples(t *testing.T) {
	for sample, want := range map[string]string{
		"pool-empty-fields": active, "pool-full": "False Disabled", "pool-ranges": active, "pool-space": "True OK " + v1alpha1.FinalizerOf("blue"),
		"configuration": "", "configuration-bounds": "", "configuration-defaults": "", "reservation": "",
	} {
		t.Run(sample, func(t *testing.T) {
			o := administrator(t)
			file := filepath.Join(moduleRoot, "manifests", "samples", "valid", sample+".yaml")
			o.run("", "apply", "-f", file).ends(0, "datastore: kubernetes https://127.0.0.1:", "(context test)", " created").lacks("embedded store")
			if want != "" {
				wantCondition(t, "sample", want)
			}
			o.run("", "apply", "-f", file).ends(0, " unchanged").lacks("configured", "created")
			o.run("", "check").ends(0)
		})
	}
}

// apply accepts the output of `kubectl get`. It stores the ranges of a reservation as CIDRs,
// which agents of every version can read.
func TestApplyExported(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("a", "cidr: 10.64.0.0/16")+"---\napiVersion: ipam.allod.io/v1alpha1\nkind: IPReservation\nmetadata: {name: dhcp}\n"+
		"spec: {reservedCIDRs: [10.64.0.20-10.64.0.39, 10.64.0.7]}\n").ends(0, "ippool/a created", "ipreservation/dhcp created")
	list := map[string]any{"apiVersion": "v1", "kind": "List", "metadata": map[string]any{"resourceVersion": ""}}
	var items []any
	for kind, name := range map[string]string{v1alpha1.KindPool: "a", v1alpha1.KindReservation: "dhcp"} {
		items = append(items, object(t, kind, name).Object)
	}
	list["items"] = items
	got, _, err := unstructured.NestedStringSlice(object(t, v1alpha1.KindReservation, "dhcp").Object, "spec", "reservedCIDRs")
	must(t, err)
	if want := []string{"10.64.0.20/30", "10.64.0.24/29", "10.64.0.32/29", "10.64.0.7/32"}; !slices.Equal(got, want) {
		t.Errorf("stored %v, want %v", got, want)
	}
	asYAML, err := yaml.Marshal(list)
	must(t, err)
	asJSON, err := json.MarshalIndent(list, "", "\t")
	must(t, err)
	for _, text := range []string{string(asYAML), string(asJSON)} {
		o.apply(text).ends(0, "ippool/a unchanged", "ipreservation/dhcp unchanged")
	}
}

// Case D10: if two pools overlap, the older one gives out addresses. After it is deleted, the
// other one does.
func TestApplyOverlap(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("older", "cidr: 10.64.0.0/16")).ends(0, "ippool/older created")
	o.apply(poolManifest("a-younger", "cidr: 10.64.128.0/17")).ends(0, "ippool/a-younger created",
		"warning: ippool/a-younger is not active and assigns no IP addresses: CIDROverlap: 10.64.128.0/17 overlaps pool older (10.64.0.0/16)")
	wantCondition(t, "older", active)
	wantCondition(t, "a-younger", overlaps)
	o.run("", "check").ends(3, "PoolNotAllocatable")
	at := transition(t, "older")
	o.apply(poolManifest("older", "cidr: 10.64.0.0/16, natOutgoing: true")).ends(0, "ippool/older configured")
	wantCondition(t, "older", active) // also for the new generation
	if transition(t, "older") != at {
		t.Error("the time of the condition has moved without its status")
	}
	o.run("", "delete", "ippool/older").ends(0, "ippool/older deleted")
	wantCondition(t, "a-younger", active)
	o.run("", "check").ends(0)
	o.apply(poolManifest("a-younger", "cidr: 10.64.128.0/17, disabled: true")).ends(0).lacks("warning")
	wantCondition(t, "a-younger", "False Disabled "+v1alpha1.PoolFinalizer)
}

func transition(t *testing.T, name string) string {
	t.Helper()
	o := object(t, v1alpha1.KindPool, name)
	status := o.Object["status"].(map[string]any)["conditions"].([]any)[0].(map[string]any)
	return status["lastTransitionTime"].(string)
}

// An update keeps the labels and other marks of other writers. It ignores everything in a
// manifest except name and spec.
func TestApplyKeepsWhatIsOfOthers(t *testing.T) {
	o := administrator(t)
	o.apply(strings.Replace(poolManifest("v4", "cidr: 10.64.0.0/16"), "{name: v4}", "{name: v4, labels: {mine: x}, annotations: {mine: x}}", 1)).ends(0)
	if got := object(t, v1alpha1.KindPool, "v4"); len(got.GetLabels())+len(got.GetAnnotations()) != 0 {
		t.Errorf("labels %v, annotations %v", got.GetLabels(), got.GetAnnotations())
	}
	patch(t, v1alpha1.KindPool, "v4", `{"metadata":{"labels":{"team":"net"},"annotations":{"note":"n"},"finalizers":["example.com/f","`+v1alpha1.PoolFinalizer+`"]}}`)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/16, gateway: 10.64.0.1")).ends(0, "configured")
	got := object(t, v1alpha1.KindPool, "v4")
	if got.GetLabels()["team"] != "net" || got.GetAnnotations()["note"] != "n" || len(got.GetFinalizers()) != 2 {
		t.Errorf("labels %v, annotations %v, finalizers %v", got.GetLabels(), got.GetAnnotations(), got.GetFinalizers())
	}
}

// A new reservation, a gateway, and a deleted reservation change the labels of blocks (INV-13).
func TestApplyRelabels(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 30")).ends(0)
	got := attach(t, "node-a", "web", 1).V4[0]
	space := func(want block.Space) {
		t.Helper()
		if got := object(t, v1alpha1.KindBlock, v1alpha1.BlockName(got.Block)).GetLabels()[v1alpha1.LabelSpace]; got != string(want) {
			t.Errorf("label %s, want %s", got, want)
		}
	}
	space(block.SpaceFree)
	r := apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: ["+got.Block.String()+"]")
	o.apply(r).ends(0, "ipreservation/r created")
	space(block.SpaceReserved)
	// An interrupted apply has stored the objects but not the labels. The same apply completes
	// it.
	patch(t, v1alpha1.KindBlock, v1alpha1.BlockName(got.Block), `{"metadata":{"labels":{"`+v1alpha1.LabelSpace+`":"cooling"}}}`)
	o.apply(r).ends(0, "ipreservation/r unchanged")
	space(block.SpaceReserved)
	o.run("", "delete", "ipreservation/r").ends(0, "ipreservation/r deleted")
	space(block.SpaceFree)
	o.run("", "check").ends(0)
}

// If the library or the API server refuses one object, nothing is changed.
func TestApplyRefused(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	got := attach(t, "node-a", "web", 1).V4[0]
	more := poolManifest("more", "cidr: 10.65.0.0/16")
	free := got.Block.Addr()
	if free == got.Addr {
		free = free.Next()
	}
	for name, tt := range map[string]struct{ manifest, want string }{
		"not valid":               {apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [x]"), `spec.reservedCIDRs[0]: "x" is no CIDR`},
		"case C8: the block size": {poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 30"), "spec.blockSize: cannot change from 28 to 30 now: block " + got.Block.String()},
		"a gateway in use":        {poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: "+got.Addr.String()), "spec.gateway: " + got.Addr.String() + " is in use by pod shop/web on node node-a"},
	} {
		t.Run(name, func(t *testing.T) {
			before := object(t, v1alpha1.KindPool, "v4").GetResourceVersion()
			through, p := (&operator{t, o.kubeconfig}).through(nil)
			through.apply(more+tt.manifest).ends(1, "nothing was changed", tt.want)
			if _, writes := p.take(); len(writes) != 0 {
				t.Errorf("it wrote %q", writes)
			}
			if now := object(t, v1alpha1.KindPool, "v4").GetResourceVersion(); now != before {
				t.Error("the pool is another")
			}
		})
	}
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: "+free.String())).ends(0, "configured")
}

// If a write fails in the middle, apply lists the finished part, and the same apply completes
// the rest.
func TestApplyCutShort(t *testing.T) {
	o := administrator(t)
	all := poolManifest("one", "cidr: 10.64.0.0/16") + poolManifest("two", "cidr: 10.65.0.0/16") +
		apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.64.0.0/28]")
	n := 0
	broken, _ := o.through(func(call string, w http.ResponseWriter, r *http.Request) bool {
		if call != "create ippools" || r.URL.Query().Get("dryRun") != "" {
			return false
		}
		if n++; n == 2 {
			w.WriteHeader(http.StatusInternalServerError)
			return true
		}
		return false
	})
	r := broken.apply(all).ends(1, "ippool/one created", "1 of 3 objects are written, ippool/two may have been written or not, ipreservation/r not tried",
		"safe to apply the same manifests again").lacks("nothing was changed")
	if strings.Contains(r.out, "two") {
		t.Errorf("stdout: %s", r.out)
	}
	wantCondition(t, "one", "undecided")
	o.apply(all).ends(0, "ippool/one admitted", "ippool/two created", "ipreservation/r created")
	wantCondition(t, "one", active)
	wantCondition(t, "two", active)
}

// A dry run does not reach etcd, so only the write fails.
func TestApplyOfAReservationThatEtcdRefuses(t *testing.T) {
	hosts := make([]string, pool.MaxMACReservations)
	for i := range hosts {
		const form = `{name: %[1]s, mac: "02:00:00:00:%02[2]x:%02[3]x", addresses: [%[4]s:1:%[5]x, %[4]s:2:%[5]x, %[4]s:3:%[5]x, %[4]s:4:%[5]x]}`
		hosts[i] = fmt.Sprintf(form, strings.Repeat("n", pool.MaxMACReservationName), i>>8, i&255, "fd00:1111:2222:3333:4444:5555", i)
	}
	administrator(t).apply(apiserver.Manifest(v1alpha1.KindReservation, "large", "hosts: ["+strings.Join(hosts, ", ")+"]")).
		ends(1, "split it", "ipreservation/large was not written").lacks("the same manifests again")
}

// A second apply of the same manifests writes nothing.
func TestApplyAgainWritesNothing(t *testing.T) {
	o := administrator(t)
	all := poolManifest("v4", "cidr: 10.64.0.0/16, gateway: first") + apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 30") +
		apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.64.0.0/28]")
	o.apply(all).ends(0)
	attach(t, "node-a", "web", 1)
	through, p := o.through(nil)
	through.apply(all).ends(0, "ippool/v4 unchanged", "ipamconfiguration/default unchanged", "ipreservation/r unchanged")
	if _, writes := p.take(); len(writes) != 0 {
		t.Errorf("it wrote %q", writes)
	}
}

// A pod gets an address at the moment when an edit makes this address the gateway. The edit waits, and apply says so.
func TestApplyGatewayRace(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/30, blockSize: 30")).ends(0)
	raced := false
	racing, _ := o.through(func(call string, _ http.ResponseWriter, r *http.Request) bool {
		if call == "update ippools" && r.URL.Query().Get("dryRun") == "" && !raced {
			raced = true
			attach(t, "node-a", "web", 4)
		}
		return false
	})
	racing.apply(poolManifest("v4", "cidr: 10.64.0.0/30, blockSize: 30, gateway: 10.64.0.1")).ends(0, "configured",
		"warning: ippool/v4 keeps its former settings", "10.64.0.1 is in use")
	if !raced {
		t.Error("nobody raced")
	}
	o.run("", "check").ends(0)
}
