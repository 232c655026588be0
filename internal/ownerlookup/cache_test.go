// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// still returns a Cache that is in sync with these pods and nodes, and watches nothing.
func still(t testing.TB, pods []*corev1.Pod, nodes ...string) *Cache {
	t.Helper()
	f, err := New(&rest.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var has, of []any
	for _, p := range pods {
		has = append(has, p)
	}
	for _, n := range nodes {
		of = append(of, node(n, corev1.ConditionTrue))
	}
	if err := f.pods.Set(has); err != nil {
		t.Fatal(err)
	}
	if err := f.nodes.Set(of); err != nil {
		t.Fatal(err)
	}
	return f
}

// breaks ends the watches of f. From then on f misses all changes.
func breaks(t *testing.T, f *Cache) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.Run(ctx); err != nil {
		t.Fatal(err)
	}
}

// UIDs of the API server, and of the kubelet.
const (
	uidA  = "95f1c2d4-0c1e-4f6d-8b2a-3f0c9e4f6d11"
	uidB  = "c20b7a52-1d2f-4c3b-9a4e-5d6c7b8a9f00"
	hashA = "4d8b2a3f0c9e4f6d8b2a3f0c9e4f6d11"
	hashB = "000000000c9e4f6d8b2a3f0c9e4f6d11"
)

// web returns the pod shop/web on node-1.
func web(id string, change ...func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: types.UID(id), Annotations: map[string]string{}},
		Spec:       corev1.PodSpec{NodeName: "node-1"},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning},
	}
	for _, c := range change {
		c(p)
	}
	return p
}

func reports(ips ...string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		for _, ip := range ips {
			p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: ip})
		}
	}
}

func annotated(key, value string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Annotations[key] = value }
}

func in(phase corev1.PodPhase) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Status.Phase = phase }
}

func deleted(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)} }

// holder returns the Holder of 10.0.0.5 with this UID, for the pod shop/web.
func holder(id string, change ...func(*owner.Holder)) owner.Holder {
	h := owner.Holder{
		Type: block.Workload, Addr: netip.MustParseAddr("10.0.0.5"),
		Owner: block.Owner{Namespace: "shop", Pod: "web", PodUID: id, Node: "node-1"},
	}
	for _, c := range change {
		c(&h)
	}
	return h
}

func TestOwner(t *testing.T) {
	status := func(text string) func(*corev1.Pod) { return annotated(multus.StatusKey, text) }
	mirror := mirrors(hashA)
	addr := func(a string) func(*owner.Holder) { return func(h *owner.Holder) { h.Addr = netip.MustParseAddr(a) } }
	kind := func(k block.Type) func(*owner.Holder) { return func(h *owner.Holder) { h.Type = k } }
	for _, tt := range []struct {
		name string
		pod  *corev1.Pod // nil: there is none
		h    owner.Holder
		want owner.Presence
	}{
		{"it runs", web(uidA, reports("10.0.0.5")), holder(uidA), owner.Present},
		{"gone", nil, holder(uidA), owner.Absent},
		{"case D2: its name is another's", web(uidB, reports("10.0.0.5")), holder(uidA), owner.Absent},
		{"case R10: it has failed", web(uidA, in(corev1.PodFailed), reports("10.0.0.5")), holder(uidA), owner.Absent},
		{"case R10: it has succeeded and is being deleted", web(uidA, in(corev1.PodSucceeded), deleted), holder(uidA), owner.Absent},
		{"it is being deleted", web(uidA, deleted, reports("10.0.0.6")), holder(uidA), owner.Terminating},

		{"case D3: it reports no address yet", web(uidA, in(corev1.PodPending)), holder(uidA), owner.Present},
		{"case D3: it reports none of the family yet", web(uidA, reports("fd00::5")), holder(uidA), owner.Present},
		{"case D3: nor of the other", web(uidA, reports("10.0.0.5")), holder(uidA, addr("fd00::5")), owner.Present},
		{"it reports another", web(uidA, reports("10.0.0.6", "fd00::5")), holder(uidA), owner.Unreported},
		{"it never reports the address of a device", web(uidA, reports("10.0.0.6")), holder(uidA, kind(block.DRA)), owner.Present},
		{"the pod of a device has succeeded", web(uidA, in(corev1.PodSucceeded)), holder(uidA, kind(block.DRA)), owner.Absent},
		{"it reports both families", web(uidA, reports("10.0.0.6", "fd00::5")), holder(uidA, addr("fd00::5")), owner.Present},
		{"on a secondary network", web(uidA, reports("10.0.0.6"), status(`[{"ips":["10.0.0.6"]},{"name":"b","ips":["10.1.0.1","10.0.0.5"]}]`)), holder(uidA), owner.Present},
		{"on none of its networks", web(uidA, reports("10.0.0.6"), status(`[{"ips":["10.0.0.7"]}]`)), holder(uidA), owner.Unreported},
		{"it reports what nobody can read", web(uidA, reports("10.0.0.6"), status(`[{"ips":`)), holder(uidA), owner.Present},
		{"it reports no address", web(uidA, reports("10.0.0.6", "010.0.0.5")), holder(uidA), owner.Present},

		{"without a UID: its name is there", web(uidA), holder(""), owner.Present},
		{"without a UID: it has finished", web(uidA, in(corev1.PodFailed)), holder(""), owner.Absent},
		{"without a UID: it is a static pod", web(uidA, mirror), holder(""), owner.Present},
		{"without a UID: gone", nil, holder(""), owner.Absent},

		{"case S6: a static pod", web(uidA, mirror), holder(hashA), owner.Present},
		{"case S6: by the UID of its mirror pod", web(uidA, mirror), holder(uidA), owner.Present},
		{"case S6: it has ended, and may start again", web(uidA, mirror, in(corev1.PodFailed), reports("10.0.0.6")), holder(hashA), owner.Present},
		{"case S6: its mirror pod is being deleted", web(uidA, mirror, deleted), holder(hashA), owner.Terminating},
		{"case S6: it has no mirror pod", nil, holder(hashA), owner.NodeBound},
		{"case S6: the mirror pod is of its next version", web(uidA, mirror), holder(hashB), owner.NodeBound},
		{"case S6: its name is a common pod's", web(uidA), holder(hashA), owner.NodeBound},
		{"case S6: its manifest gives it a UID", nil, holder("95f1c2d4-0c1e-4f6d-8b2a-static-pod-1"), owner.NodeBound},

		{"without a namespace", nil, holder(uidA, func(h *owner.Holder) { h.Namespace = "" }), owner.Unknown},
		{"without a pod", nil, holder(uidA, func(h *owner.Holder) { h.Pod = "" }), owner.Unknown},
		{"case D20: a VM", nil, holder(uidA, kind(block.VM)), owner.Unknown},
		{"a tunnel", nil, owner.Holder{Type: block.IPIPTunnel, Owner: block.Owner{Node: "node-9"}}, owner.Unknown},
		{"a type of a later version", nil, holder(uidA, kind("blimp")), owner.Unknown},
		{"no type", nil, holder(uidA, kind("")), owner.Unknown},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var has []*corev1.Pod
			if tt.pod != nil {
				has = append(has, tt.pod)
			}
			f := still(t, has, "node-1")
			if got := f.Owners(tt.h)[0]; got != tt.want {
				t.Errorf("%v; want %v", got, tt.want)
			}
			// INV-2: with broken watches, only pods seen before are known.
			breaks(t, f)
			want := tt.want
			if want != owner.Present && want != owner.Terminating {
				want = owner.Unknown
			}
			if got := f.Owners(tt.h)[0]; got != want {
				t.Errorf("with broken watches %v; want %v", got, want)
			}
		})
	}
}

func TestNode(t *testing.T) {
	f := still(t, nil, "node-1")
	for name, want := range map[string]owner.Presence{"node-1": owner.Present, "node-2": owner.Absent, "": owner.Unknown} {
		if got := f.Node(name); got != want {
			t.Errorf("%q: %v; want %v", name, got, want)
		}
	}
	breaks(t, f)
	if f.Node("node-1") != owner.Present || f.Node("node-2") != owner.Unknown {
		t.Errorf("with a broken watch node-1 is %v, node-2 %v", f.Node("node-1"), f.Node("node-2"))
	}
}

// While nodes are not watched, no pod counts as gone, because its node may have stopped answering.
func TestOwnerWithoutNodes(t *testing.T) {
	f := still(t, nil, "node-1")
	if got := f.Owners(holder(uidA))[0]; got != owner.Absent {
		t.Errorf("%v; want %v", got, owner.Absent)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	f.nodes.Run(ctx)
	if got := f.Owners(holder(uidA))[0]; got != owner.Unknown {
		t.Errorf("nodes are not watched: %v; want %v", got, owner.Unknown)
	}
}

// While pods are not watched, a missing pod may have been created since (INV-2).
func TestOwnerWithoutPods(t *testing.T) {
	f := served(t, nil)
	fill(t, f.nodes)
	if got := f.Owners(holder(uidA))[0]; got != owner.Unknown {
		t.Errorf("%v; want %v", got, owner.Unknown)
	}
}

// INV-14, case D7: before the first list, pods and nodes are unknown, not missing.
func TestBeforeTheFirstList(t *testing.T) {
	f, err := New(&rest.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{uidA, hashA, ""} {
		if got := f.Owners(holder(id))[0]; got != owner.Unknown {
			t.Errorf("UID %q: %v", id, got)
		}
	}
	if got := f.Node("node-1"); got != owner.Unknown {
		t.Errorf("node: %v", got)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.WaitSynced(ctx); err == nil {
		t.Error("it is in sync without a list")
	}
}

// Kinds answer for owners that are not pods.
func TestKinds(t *testing.T) {
	f := still(t, nil)
	f.Kinds = map[ipam.OwnerKind]Kind{ipam.OwnerService: {
		Owner: func(h owner.Holder) owner.Presence {
			return map[string]owner.Presence{"db": owner.Present}[h.Namespace]
		},
		Live: func(_ context.Context, h owner.Holder) (owner.Presence, error) {
			return owner.Absent, fmt.Errorf("%s", h.Namespace)
		},
	}}
	h := owner.Holder{Type: block.LoadBalancer, Owner: block.Owner{Namespace: "db"}}
	if got := f.Owners(h)[0]; got != owner.Present {
		t.Errorf("from memory: %v", got)
	}
	if got, err := f.Live().Owner(t.Context(), h); got != owner.Absent || err == nil || err.Error() != "db" {
		t.Errorf("live: %v, %v", got, err)
	}
	h.Type = "futureAddress"
	if got, err := f.Live().Owner(t.Context(), h); got != owner.Unknown || err == nil {
		t.Errorf("a type that nobody answers for: %v, %v", got, err)
	}
}

func TestUsed(t *testing.T) {
	named := func(name string) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Name = name } }
	f := still(t, []*corev1.Pod{
		web(uidA, named("a"), reports("10.0.0.5", "fd00::5"), annotated(multus.StatusKey, `[{"ips":["10.0.0.5"]},{"ips":["10.1.0.1/24","10.1.0.2"]}]`)),
		web(uidB, named("b"), reports("192.0.2.1"), func(p *corev1.Pod) { p.Spec.HostNetwork = true }),
		web(uidB, named("static"), mirrors(hashA)),
		web(uidB, named("done"), in(corev1.PodSucceeded), reports("10.0.0.6")),
	})
	var got []Pod
	for p := range f.Used() {
		got = append(got, p)
	}
	addrs := func(list ...string) (out []netip.Addr) {
		for _, a := range list {
			out = append(out, netip.MustParseAddr(a))
		}
		return out
	}
	want := []Pod{
		{Namespace: "shop", Name: "a", UID: uidA, Node: "node-1", Addrs: addrs("10.0.0.5", "fd00::5", "10.1.0.1", "10.1.0.2"), Annotated: 2},
		{Namespace: "shop", Name: "b", UID: uidB, Node: "node-1", Addrs: addrs("192.0.2.1"), HostNetwork: true},
		{Namespace: "shop", Name: "static", UID: hashA, Node: "node-1"},
	}
	sorted := cmpopts.SortSlices(func(a, b Pod) bool { return a.Name < b.Name })
	if d := cmp.Diff(want, got, sorted, cmpopts.EquateComparable(netip.Addr{}), cmpopts.EquateEmpty()); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	for range f.Used() {
		break
	}
}

// A new list shares the unchanged pods with the old one, and takes over every change.
func TestRelistSharesUnchangedPods(t *testing.T) {
	const id = "95f1c7a2-0d0b-4c1e-9b55-000000000001"
	addrs := reports("10.0.0.1", "fd00::1", "10.1.0.1")
	f := still(t, []*corev1.Pod{web(id, addrs)})
	known := f.pods.All()[0]
	if _, again, _ := f.trimPod(web(id, addrs)); again != known {
		t.Error("an unchanged pod was copied")
	}
	for name, changed := range map[string]*corev1.Pod{
		"UID":           web("95f1c7a2-0d0b-4c1e-9b55-000000000002", addrs),
		"phase":         web(id, addrs, in(corev1.PodFailed)),
		"third address": web(id, reports("10.0.0.1", "fd00::1", "10.1.0.2")),
	} {
		if _, got, _ := f.trimPod(changed); got == known {
			t.Errorf("the new %s was lost", name)
		}
	}
}

// Such a pod goes on reporting addresses that others may have by now.
func TestMayLackSandbox(t *testing.T) {
	condition := func(status corev1.ConditionStatus) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: status}}
		}
	}
	for name, tt := range map[string]struct {
		change func(*corev1.Pod)
		want   bool
	}{
		"it runs":             {condition(corev1.ConditionTrue), false},
		"it has no condition": {func(*corev1.Pod) {}, false},
		"no sandbox, no IP":   {func(p *corev1.Pod) { condition(corev1.ConditionFalse)(p); p.Status.PodIPs = nil }, true},
		"it has no sandbox":   {condition(corev1.ConditionFalse), true},
		"it is being deleted": {func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) }, true},
	} {
		p := web(uidA, reports("10.0.0.5"), tt.change)
		if got := still(t, []*corev1.Pod{p}).MayLackSandbox(p.Namespace, p.Name); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
	if !still(t, nil).MayLackSandbox("shop", "web") {
		t.Error("a pod that has gone since its report was read has a sandbox")
	}
}

func TestAnnotationIsInUseWhileThePodMayHaveASandbox(t *testing.T) {
	for _, tt := range []struct {
		node           string
		ready, sandbox corev1.ConditionStatus
		isDeleted      bool
		want           int
	}{
		{"node-1", corev1.ConditionTrue, corev1.ConditionFalse, false, 1},
		{"node-1", corev1.ConditionTrue, corev1.ConditionFalse, true, 2},
		{"node-1", corev1.ConditionUnknown, corev1.ConditionFalse, false, 2},
		{"", corev1.ConditionTrue, corev1.ConditionUnknown, false, 1},
	} {
		p := web(uidA, reports("10.0.0.5"), annotated(multus.StatusKey, `[{"interface":"net1","ips":["10.1.0.1"]}]`))
		p.Spec.NodeName, p.Status.Conditions = tt.node, []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: tt.sandbox}}
		if tt.isDeleted {
			deleted(p)
		}
		f := still(t, []*corev1.Pod{p})
		fill(t, f.nodes, node("node-1", tt.ready))
		if got := slices.Collect(f.Used()); len(got) != 1 || len(got[0].Addrs) != tt.want {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}
