// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// serving answers a GET with the object whose key is the end of the path or of the query. An object may be a
// func() any, which is called for each GET.
func serving(t *testing.T, objects map[string]any) (cfg *rest.Config, calls *atomic.Int64) {
	t.Helper()
	calls = &atomic.Int64{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		w.Header().Set("Content-Type", "application/json")
		for suffix, o := range objects {
			if strings.HasSuffix(r.URL.Path, suffix) || strings.HasSuffix(r.URL.RawQuery, suffix) {
				if get, ok := o.(func() any); ok {
					o = get()
				}
				if refusal, ok := o.(*apierrors.StatusError); ok {
					w.WriteHeader(int(refusal.Status().Code))
					_, _ = w.Write([]byte(status(t, refusal)))
					return
				}
				_ = json.NewEncoder(w).Encode(o)
				return
			}
		}
		resource, name := path.Split(r.URL.Path)
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(status(t, apierrors.NewNotFound(schema.GroupResource{Resource: path.Base(resource)}, name))))
	}))
	t.Cleanup(s.Close)
	return &rest.Config{Host: s.URL, QPS: -1}, calls
}

// Pods and nodes that were not read are Unknown, never Absent (INV-2). Each object is read once.
func TestRead(t *testing.T) {
	ended := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	done := web(uidB, in(corev1.PodFailed), func(p *corev1.Pod) {
		p.TypeMeta, p.Name = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, "done"
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(ended)}}}}
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, LastTransitionTime: metav1.NewTime(ended.Add(-time.Hour))}}
	})
	there := web(uidA, reports("10.0.0.5"))
	there.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
	node := node("node-1", corev1.ConditionTrue)
	node.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}
	cfg, calls := serving(t, map[string]any{
		"/namespaces/shop/pods/web": there, "/namespaces/shop/pods/done": done,
		"/nodes/node-1": node,
	})
	named := func(name, id, node string) owner.Holder {
		return holder(id, func(h *owner.Holder) { h.Pod, h.Node = name, node })
	}
	s, err := Read(t.Context(), cfg, []owner.Holder{
		named("web", uidA, "node-1"), named("web", uidB, "node-1"), named("done", uidB, "node-1"), named("gone", uidA, "node-2"),
		{Type: block.IPIPTunnel, Owner: block.Owner{Node: "node-2"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if n := calls.Load(); n != 5 {
		t.Errorf("%d calls for 3 pods and 2 nodes", n)
	}
	for _, tt := range []struct {
		h    owner.Holder
		want owner.Presence
	}{
		{named("web", uidA, "node-1"), owner.Present},
		{named("web", uidB, "node-1"), owner.Absent},
		{named("done", uidB, "node-1"), owner.Absent},
		{named("gone", uidA, "node-2"), owner.Absent},
		{named("other", uidA, "node-1"), owner.Unknown},
		{named("gone", uidA, "node-3"), owner.Unknown},
		{owner.Holder{Type: block.VM, Owner: block.Owner{VM: "db", Node: "node-1"}}, owner.Unknown},
	} {
		if got := s.Owners(tt.h)[0]; got != tt.want {
			t.Errorf("%s with UID %s on %s: %v, want %v", tt.h.Pod, tt.h.PodUID, tt.h.Node, got, tt.want)
		}
	}
	for name, want := range map[string]owner.Presence{"node-1": owner.Present, "node-2": owner.Absent, "node-3": owner.Unknown, "": owner.Unknown} {
		if got := s.Node(name); got != want {
			t.Errorf("node %q: %v, want %v", name, got, want)
		}
	}
	if at := s.Ended(named("done", uidB, "node-1")); !at.Equal(ended) {
		t.Errorf("it ended at %v", at)
	}
	for _, h := range []owner.Holder{named("done", uidA, "node-1"), named("web", uidA, "node-1"), named("gone", uidA, "node-2")} {
		if at := s.Ended(h); !at.IsZero() {
			t.Errorf("pod %s with UID %s ended at %v", h.Pod, h.PodUID, at)
		}
	}
	if p := s.Pod("shop", "web"); p == nil || string(p.UID) != uidA || s.Pod("shop", "gone") != nil {
		t.Errorf("pod web: %v", p)
	}
	for p := range s.Used() {
		if p.Name != "web" {
			t.Errorf("%s uses addresses", p.Name)
		}
	}
}

// If one object cannot be read, Read returns an error. Otherwise the object would count as deleted.
func TestReadFails(t *testing.T) {
	for _, broken := range []string{"/nodes/node-1", "/pods/web"} {
		cfg, _ := serving(t, map[string]any{broken: garbage})
		if s, err := Read(t.Context(), cfg, []owner.Holder{holder(uidA)}); err == nil {
			t.Errorf("%s: %+v", broken, s)
		}
	}
}

var forbidden = apierrors.NewForbidden(schema.GroupResource{}, "", nil)

// A pod that exists is known without its node. No other pod counts as gone because of a refusal (INV-2).
func TestReadPermitted(t *testing.T) {
	cfg, _ := serving(t, map[string]any{podPath: typed(web(uidA)), "/namespaces/other/pods/web": forbidden, "/nodes/node-1": forbidden})
	on := func(namespace, name, node string) owner.Holder {
		return holder(uidA, func(h *owner.Holder) { h.Namespace, h.Pod, h.Node = namespace, name, node })
	}
	holders := []owner.Holder{on("shop", "web", "node-1"), on("shop", "gone", "node-1"), on("shop", "gone", "node-2"), on("other", "web", "node-2")}
	s, err := ReadPermitted(t.Context(), cfg, holders)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.Owners(holders...), []owner.Presence{owner.Present, owner.Unknown, owner.Absent, owner.Unknown}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if !apierrors.IsForbidden(s.Refusal()) || s.Node("node-1") != owner.Unknown || s.HasRead("other", "web") {
		t.Errorf("node-1 is %v, refusal: %v", s.Node("node-1"), s.Refusal())
	}
	if _, err := Read(t.Context(), cfg, holders); !apierrors.IsForbidden(err) {
		t.Errorf("Read: %v", err)
	}
}

func TestARefusedNamespaceIsNotAskedAgain(t *testing.T) {
	var asked []string
	read := skipRefusedNamespaces(func(_ context.Context, n podName) (bool, error) {
		if asked = append(asked, n.name); n.namespace == "other" {
			return false, forbidden
		}
		return true, nil
	})
	for _, n := range []podName{{"other", "a"}, {"shop", "b"}, {"other", "c"}, {"shop", "d"}} {
		if _, err := read(t.Context(), n); (err == nil) != (n.namespace == "shop") {
			t.Errorf("%v: %v", n, err)
		}
	}
	if !slices.Equal(asked, []string{"a", "b", "d"}) {
		t.Errorf("asked for %v", asked)
	}
}

// A VM, keeper or successor counts as gone only if it was asked for, and its read has succeeded (INV-2).
func TestReadVMsAndKeepers(t *testing.T) {
	holders := []owner.Holder{{Type: block.VM, Owner: db}, keptBy(set)}
	for name, tt := range map[string]struct {
		objects     map[string]any
		holders     []owner.Holder
		want, later owner.Presence
	}{
		"they are gone":       {nil, holders, owner.Absent, owner.Absent},
		"they exist":          {map[string]any{vmPath: object("VirtualMachine", "db", uidA, nil), setPath: statefulSet(0, 1), podPath: typed(web(uidB))}, holders, owner.Present, owner.Present},
		"they cannot be read": {map[string]any{namespacePath: shopNamespace, vmPath: garbage, setPath: garbage}, holders, owner.Unknown, owner.Absent},
		"nobody has asked":    {nil, nil, owner.Unknown, owner.Unknown},
	} {
		cfg, _ := serving(t, tt.objects)
		s, err := Read(t.Context(), cfg, tt.holders)
		if err != nil {
			t.Fatal(err)
		}
		if vm, keeping := s.VM(db), s.Keeping(keptBy(set)); vm.Is != tt.want || keeping != (owner.Keeping{Keeper: tt.want, Successor: tt.later}) {
			t.Errorf("%s: %+v, %+v", name, vm, keeping)
		}
	}
}

// A list that has failed must not look like a cluster without pods or nodes (INV-14).
func TestListFails(t *testing.T) {
	for _, broken := range []string{"", "/v1/pods", "/v1/nodes"} {
		objects := map[string]any{"/v1/pods": listOf("PodList"), "/v1/nodes": listOf("NodeList")}
		delete(objects, broken)
		cfg, _ := serving(t, objects)
		if _, err := List(t.Context(), cfg, func(int) {}); (err == nil) != (broken == "") {
			t.Errorf("without %q: %v", broken, err)
		}
	}
}

// VMs and keepers count as gone only after their lists have succeeded (INV-2).
func TestListVMsAndKeepers(t *testing.T) {
	lists := map[string]any{"/virtualmachines": listOf("List"), "/virtualmachineinstances": listOf("List"), "/statefulsets": listOf("List")}
	for want, objects := range map[owner.Presence]map[string]any{owner.Absent: lists, owner.Unknown: {"/virtualmachineinstances": listOf("List")}} {
		f := served(t, objects)
		for _, err := range []error{f.ListVMs(t.Context()), f.ListKeepers(t.Context(), []owner.Holder{keptBy(set)})} {
			if (err != nil) != (want == owner.Unknown) {
				t.Errorf("want %v: %v", want, err)
			}
		}
		if vm, keeper := f.VM(db).Is, f.Keeping(keptBy(set)).Keeper; vm != want || keeper != want {
			t.Errorf("the VM is %v, and the keeper %v; want %v", vm, keeper, want)
		}
	}
}

// An instance that is being deleted beside its VirtualMachine only ends one run.
func TestIsVMDeleting(t *testing.T) {
	o := block.Owner{Namespace: "shop", VM: "db", VMUID: "u"}
	const exists, deleting = `{"uid": "u"}`, `{"uid": "u", "deletionTimestamp": "2027-01-01T00:00:00Z"}`
	for metadata, want := range map[[2]string]bool{
		{deleting, exists}: true, {deleting, ""}: true, {"", deleting}: true, {exists, deleting}: false, {"", exists}: false, {"", ""}: false,
	} {
		objects := map[string]any{}
		if vm := metadata[0]; vm != "" {
			objects["virtualmachines/db"] = json.RawMessage(`{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata", "metadata": ` + vm + `}`)
		}
		if vmi := metadata[1]; vmi != "" {
			objects["virtualmachineinstances/db"] = json.RawMessage(`{"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstance", "metadata": ` + vmi + `}`)
		}
		cfg, _ := serving(t, objects)
		s, err := Read(t.Context(), cfg, []owner.Holder{{Type: block.VM, Owner: o}})
		if err != nil || s.VMFault() != nil || s.IsVMDeleting(o) != want {
			t.Errorf("%q: got %t, %v, %v", metadata, !want, err, s.VMFault())
		}
	}
}
