// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/block"
)

// The resources of the two usual keepers. Cache and Live need the verbs get, list and watch on the resource
// of a keeper, but only while it keeps an address.
var (
	StatefulSetResource = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "statefulsets"}
	ClaimResource       = schema.GroupVersionResource{Group: "k8s.cni.cncf.io", Version: "v1alpha1", Resource: "ipamclaims"}
)

// keeperName is the name of a keeper of a known kind. A cluster-scoped keeper has no namespace.
type keeperName struct{ namespace, name string }

func keeperNameOf(o block.Owner) keeperName { return keeperName{o.Namespace, o.Keeper.Name()} }

// keeper is a trimmed keeper.
type keeper struct {
	gc.Keeper
	claim *unstructured.Unstructured // of an IPAMClaim: the whole object, for its status
}

func trimKeeper(o metav1.Object) (keeperName, keeper, bool) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return keeperName{}, keeper{}, false
	}
	var k keeper
	k.Start, _, _ = unstructured.NestedInt64(u.Object, "spec", "ordinals", "start")
	k.Replicas, _, _ = unstructured.NestedInt64(u.Object, "spec", "replicas")
	k.Network, _, _ = unstructured.NestedString(u.Object, "spec", "network")
	if u.GroupVersionKind().GroupKind().String() == block.ClaimKind {
		k.claim = u
		u.SetManagedFields(nil)
	}
	return keeperName{u.GetNamespace(), u.GetName()}, k, true
}

// presenceFor returns owner.Keeping.Keeper for the address of o. k is nil if the keeper does not exist.
func (k *keeper) presenceFor(o block.Owner) owner.Presence {
	if k != nil && k.Wants(o) {
		return owner.Present
	}
	return owner.Absent
}

// keeperResource is the resource of a kind of keepers.
type keeperResource struct {
	schema.GroupVersionResource
	clusterScoped bool
}

// resourceOf returns the resource of a kind of keepers. For an unusual kind it asks the API server.
func (s *server) resourceOf(ctx context.Context, kind string) (none keeperResource, err error) {
	switch kind {
	case block.StatefulSetKind:
		return keeperResource{GroupVersionResource: StatefulSetResource}, nil
	case namespaceKind:
		return keeperResource{GroupVersionResource: namespaceResource, clusterScoped: true}, nil
	case block.ClaimKind:
		return keeperResource{GroupVersionResource: ClaimResource}, nil
	}
	of := schema.ParseGroupKind(kind)
	if len(validation.IsDNS1123Subdomain(of.Group)) > 0 { // the text comes from a pod's author, and goes into a URL
		return none, fmt.Errorf("%.80q is not a valid controller kind", kind)
	}
	var group metav1.APIGroup
	if err := s.readDiscovery(ctx, &group, of.Group); err != nil {
		return none, err
	}
	for _, v := range group.Versions { // the preferred one comes first
		var list metav1.APIResourceList
		if err := s.readDiscovery(ctx, &list, v.GroupVersion); err != nil {
			return none, err
		}
		for _, r := range list.APIResources {
			isSubresource := strings.Contains(r.Name, "/")
			if r.Kind == of.Kind && !isSubresource {
				resource := schema.GroupVersionResource{Group: of.Group, Version: v.Version, Resource: r.Name}
				return keeperResource{GroupVersionResource: resource, clusterScoped: !r.Namespaced}, nil
			}
		}
	}
	return none, fmt.Errorf("the API server has no kind %s; check that its CRD is installed", kind)
}

func (s *server) readDiscovery(ctx context.Context, into any, path string) error {
	text, err := s.core.Get().AbsPath("/apis", path).SetHeader("Accept", runtime.ContentTypeJSON).DoRaw(ctx)
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("look up the API group %s: %w; check that its CRDs are installed", path, err)
	}
	return nil
}

func (s *server) keeperListWatch(kind string) *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			r, err := s.resourceOf(ctx, kind)
			if err != nil {
				return nil, err
			}
			return s.custom.Resource(r.GroupVersionResource).List(ctx, o)
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			r, err := s.resourceOf(ctx, kind)
			if err != nil {
				return nil, err
			}
			return s.custom.Resource(r.GroupVersionResource).Watch(ctx, o)
		},
	}
}

// readKeeper reads a keeper; nil if there is none, or if the namespace is gone. A missing kind is an error (INV-2).
func (s *server) readKeeper(ctx context.Context, o keeperRef) (*unstructured.Unstructured, error) {
	u, err := s.getKeeper(ctx, o)
	isInDoubt := err != nil || (u != nil && u.GetNamespace() == "")
	if isInDoubt && isCustom(o.Keeper) && s.isNamespaceGone(ctx, o.namespace) {
		return nil, nil
	}
	return u, err
}

func (s *server) getKeeper(ctx context.Context, o keeperRef) (*unstructured.Unstructured, error) {
	r, err := s.resourceOf(ctx, o.Kind())
	if err != nil {
		return nil, err
	}
	namespace := o.namespace
	if r.clusterScoped {
		namespace = metav1.NamespaceNone
	}
	u, err := s.custom.Resource(r.GroupVersionResource).Namespace(namespace).Get(ctx, o.Name(), metav1.GetOptions{})
	if err != nil {
		return nil, ignoreNotFound(err, r.GroupResource(), o.Name())
	}
	return u, nil
}

// keeperOf returns the trimmed copy of u, or nil if u is nil.
func keeperOf(u *unstructured.Unstructured) *keeper {
	if u == nil {
		return nil
	}
	_, k, _ := trimKeeper(u)
	return &k
}

// keeperSource returns the source of a watch of one kind.
func (s *server) keeperSource(kind string) kubewatch.Source[keeperName, keeper] {
	of := schema.ParseGroupKind(kind)
	plural, _ := meta.UnsafeGuessKindToResource(of.WithVersion("")) // only for messages
	return kubewatch.Source[keeperName, keeper]{
		Resource: plural.Resource, Group: of.Group, Server: s.keeperListWatch(kind), Trim: trimKeeper, Latest: true,
		Otherwise: "until they are, all of them keep their addresses",
	}
}
