// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"maps"
	"net/netip"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
)

func TestSuccessor(t *testing.T) {
	others := corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.0.0.2"}}}
	status := func(text string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Annotations: map[string]string{multus.StatusKey: text}}
	}
	withIstio := status(`[{"name": "pods", "interface": "eth0", "ips": ["10.0.0.2"]}]`)
	withIstio.Annotations[multus.NetworksKey] = "default/istio-cni"
	for name, tt := range map[string]struct {
		pod  corev1.Pod
		want owner.Presence
	}{
		"case K2: it reports nothing yet":           {corev1.Pod{}, owner.Present},
		"it has a status of Multus, no sandbox":     {corev1.Pod{ObjectMeta: status(`[{"ips": ["10.0.0.2"]}]`)}, owner.Present},
		"it runs with other addresses":              {corev1.Pod{Status: others}, owner.Unplugged},
		"it has the address on a secondary network": {corev1.Pod{ObjectMeta: status(`[{"ips": ["10.0.0.1"]}]`), Status: others}, owner.Present},
		"it has started without Multus":             {corev1.Pod{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{multus.NetworksKey: "lan"}}, Status: others}, owner.Present},
		"its other network adds no interface":       {corev1.Pod{ObjectMeta: withIstio, Status: others}, owner.Unplugged},
		"its report cannot be read":                 {corev1.Pod{ObjectMeta: status(`[{`), Status: others}, owner.Present},
		"it is being deleted":                       {corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now())}, Status: others}, owner.Present},
		"it was evicted":                            {corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodFailed}}, owner.Absent},
	} {
		if got := new(podOf(&tt.pod)).presenceAsSuccessor(owner.Holder{Addr: netip.MustParseAddr("10.0.0.1")}); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

const (
	set     = block.Keeper(block.StatefulSetKind + "/web")
	claim   = block.Keeper(block.ClaimKind + "/web")
	cluster = block.Keeper("Cluster.example.com/web")
	setPath = "/apps/v1/namespaces/shop/statefulsets/web"
)

// keptBy returns the holder of a sticky IP of shop/web on the network net.
func keptBy(by block.Keeper) owner.Holder {
	return holder(uidA, func(h *owner.Holder) { h.Type, h.Keeper, h.Network = block.Sticky, by, "net" })
}

func statefulSet(start, replicas int64) *unstructured.Unstructured {
	return object("StatefulSet", "web", uidA, map[string]any{"spec": map[string]any{"replicas": replicas, "ordinals": map[string]any{"start": start}}})
}

func claimFor(network string) *unstructured.Unstructured {
	return object("IPAMClaim", "web", uidA, map[string]any{"spec": map[string]any{"network": network}})
}

// A keeper or a successor is gone only while the watch of its kind works (INV-2).
func TestKeeping(t *testing.T) {
	clusterScoped := object("Cluster", "web", uidA, nil)
	clusterScoped.SetNamespace("")
	scaled := keptBy(set)
	scaled.Pod, scaled.Retention = "web-6", block.ReleaseWhenScaled
	for name, tt := range map[string]struct {
		h            owner.Holder
		keepers      []any
		want, broken owner.Keeping
	}{
		"the set exists":              {keptBy(set), []any{statefulSet(0, 0)}, keeping(owner.Present, owner.Present), keeping(owner.Present, owner.Unknown)},
		"the set is deleted":          {keptBy(set), nil, keeping(owner.Absent, owner.Present), owner.Keeping{}},
		"the set has the ordinal":     {scaled, []any{statefulSet(5, 2)}, keeping(owner.Present, owner.Absent), keeping(owner.Present, owner.Unknown)},
		"the set is scaled down":      {scaled, []any{statefulSet(5, 1)}, keeping(owner.Absent, owner.Absent), owner.Keeping{}},
		"the keeper has no namespace": {keptBy(cluster), []any{clusterScoped}, keeping(owner.Present, owner.Present), keeping(owner.Present, owner.Unknown)},
		"the claim exists":            {keptBy(claim), []any{claimFor("net")}, keeping(owner.Present, owner.Absent), keeping(owner.Present, owner.Absent)},
		"it names another network":    {keptBy(claim), []any{claimFor("other")}, keeping(owner.Absent, owner.Absent), keeping(owner.Unknown, owner.Absent)},
	} {
		f := served(t, nil)
		keepers := f.keepers.cacheOf(tt.h.Keeper.Kind())
		fill(t, keepers, tt.keepers...)
		fill(t, f.pods, web(uidB))
		if got := f.Keeping(tt.h); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
		if len(keepers.asked) == 0 { // without a watch the keeper would stay unknown, and its IP would leak
			t.Errorf("%s: the question starts no watch", name)
		}
		keepers.Run(ended(t))
		f.pods.Run(ended(t))
		if got := f.Keeping(tt.h); got != tt.broken {
			t.Errorf("%s, with broken watches: %+v, want %+v", name, got, tt.broken)
		}
	}
}

func keeping(keeper, successor owner.Presence) owner.Keeping {
	return owner.Keeping{Keeper: keeper, Successor: successor}
}

// ended returns a context with which a watch ends at once.
func ended(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// inOrder returns two objects for serving. The second cannot be read before the first.
func inOrder(first, second any) (any, any) {
	var wasRead atomic.Bool
	return func() any { wasRead.Store(true); return first }, func() any {
		if !wasRead.Load() {
			return garbage
		}
		return second
	}
}

// A keeper is gone only if the API server says so at the keeper's own path. A failed read or a missing kind proves
// nothing (INV-2).
func TestLiveKeeping(t *testing.T) {
	discovery := func(path string, resources ...metav1.APIResource) map[string]any {
		return map[string]any{
			"/apis/example.com":    metav1.APIGroup{Versions: []metav1.GroupVersionForDiscovery{{GroupVersion: "example.com/v1", Version: "v1"}}},
			"/apis/example.com/v1": metav1.APIResourceList{APIResources: resources},
			path:                   object("Cluster", "web", uidA, nil),
		}
	}
	const namespaced = "/apis/example.com/v1/namespaces/shop/clusters/web"
	clusters := metav1.APIResource{Name: "clusters", Kind: "Cluster", Namespaced: true}
	others := []metav1.APIResource{{Name: "backups", Kind: "Backup"}, {Name: "clusters/status", Kind: "Cluster"}}
	theSet, itsPod := inOrder(statefulSet(0, 1), typed(web(uidB, reports("10.0.0.6"))))
	for name, tt := range map[string]struct {
		by      block.Keeper
		objects map[string]any
		want    owner.Keeping
	}{
		"both are gone":            {set, nil, keeping(owner.Absent, owner.Absent)},
		"both exist":               {set, map[string]any{setPath: theSet, podPath: itsPod}, keeping(owner.Present, owner.Unplugged)},
		"the set cannot be read":   {set, map[string]any{setPath: garbage}, owner.Keeping{}},
		"the pod cannot be read":   {set, map[string]any{podPath: garbage}, owner.Keeping{}},
		"a claim has no successor": {claim, map[string]any{"/shop/ipamclaims/web": claimFor("net"), podPath: itsPod}, keeping(owner.Present, owner.Absent)},
		"another controller":       {cluster, discovery(namespaced, append(others, clusters)...), keeping(owner.Present, owner.Absent)},
		"one without a namespace":  {cluster, discovery("/v1/clusters/web", metav1.APIResource{Name: "clusters", Kind: "Cluster"}), keeping(owner.Present, owner.Absent)},
		"its kind is missing":      {cluster, discovery(namespaced, others...), owner.Keeping{}},
		"its group is missing":     {cluster, nil, owner.Keeping{}},
	} {
		objects := map[string]any{namespacePath: shopNamespace}
		maps.Copy(objects, tt.objects)
		if got, err := served(t, objects).Live().Keeping(t.Context(), keptBy(tt.by)); got != tt.want || (err != nil) != (tt.want == owner.Keeping{}) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, tt.want)
		}
	}
}

const namespacePath = "/v1/namespaces/shop"

var shopNamespace = metav1.PartialObjectMetadata{
	TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "PartialObjectMetadata"}, ObjectMeta: metav1.ObjectMeta{Name: "shop"},
}

// The cluster lacks the kind of the keeper, so only its namespace can tell (INV-3).
func TestKeeperIsGoneWithItsNamespace(t *testing.T) {
	h, shop := keptBy(cluster), object(namespaceKind, "shop", uidA, nil)
	shop.SetNamespace("")
	for want, tt := range map[owner.Presence]struct {
		objects map[string]any
		listed  []any
	}{owner.Absent: {}, owner.Unknown: {map[string]any{namespacePath: shopNamespace}, []any{shop}}} {
		watched, listed := served(t, tt.objects), served(t, tt.objects)
		if got := watched.Keeping(h).Keeper; got != owner.Unknown {
			t.Errorf("before the namespaces are listed: %v", got)
		}
		fill(t, watched.keepers.cacheOf(namespaceKind), tt.listed...)
		_ = listed.ListKeepers(t.Context(), []owner.Holder{h}) // the kind is missing
		live, _ := watched.Live().Keeping(t.Context(), h)
		if watched.Keeping(h).Keeper != want || listed.Keeping(h).Keeper != want || live.Keeper != want {
			t.Errorf("watched %v, listed %v, live %v; want %v", watched.Keeping(h), listed.Keeping(h), live, want)
		}
	}
}

// The watch of namespaces may lag behind that of the keepers, so it decides only where the keeper cannot (INV-2, INV-3).
func TestWhenAMissingNamespaceOverrulesTheKeeper(t *testing.T) {
	for _, tt := range []struct {
		ofKeeper, ofRecord string
		isBroken           bool
		want               owner.Presence
	}{{"shop", "shop", false, owner.Present}, {"shop", "shop", true, owner.Absent}, {"", "shop", false, owner.Absent}, {"", "", true, owner.Present}} {
		f, h, keeper := served(t, nil), keptBy(cluster), object("Cluster", "web", uidA, nil)
		keeper.SetNamespace(tt.ofKeeper)
		h.Namespace = tt.ofRecord
		fill(t, f.keepers.cacheOf(namespaceKind))
		keepers := f.keepers.cacheOf(cluster.Kind())
		if fill(t, keepers, keeper); tt.isBroken {
			keepers.Run(ended(t))
		}
		if got := f.Keeping(h).Keeper; got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
