// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
)

// Cache answers the same questions as a Reader, from watches. It watches the pods of one node, the
// node itself, and all namespaces. An object that a watch does not know is read live, once, and so
// is every object while the watch fails. So a gap in a watch never looks like a deleted object (INV-2).
//
// An answer is usually milliseconds old, and up to 45 s if a connection died silently. For a pod
// the delay does no harm, because the caller names the pod's UID. A changed annotation of a
// namespace, or a changed label, may not yet apply to pods that start right after the change.
//
// The methods are safe for concurrent use.
type Cache struct {
	// LaunchersChanged, unless nil, is called after each change of a pod of the node that runs a VM, and after
	// each list of the pods. Set it before Run. It must not block.
	LaunchersChanged func()
	// PodsChanged, unless nil, is called after a pod of the node may have changed or gone. Set it before Run. It
	// must not block.
	PodsChanged func()

	live       *Reader
	pods       *kubewatch.Objects[string, PodState]
	self       *kubewatch.Objects[string, Meta]
	namespaces *kubewatch.Objects[string, Meta]

	askedOnce      sync.Once     // closes namespaceAsked
	namespaceAsked chan struct{} // closed by the first call of Namespace
	namespaceReads singleflight.Group
}

// NewCache returns the Cache of a node. It makes no call; Run does. Errors of the watches go to
// log.
func NewCache(cfg *rest.Config, node string, log *slog.Logger) (*Cache, error) {
	live, err := NewReader(cfg)
	if err != nil {
		return nil, err
	}
	self := metadataListWatch(live.client, corev1.SchemeGroupVersion.WithResource("nodes"), fields.OneTermEqualSelector("metadata.name", node))
	namespaces := metadataListWatch(live.client, corev1.SchemeGroupVersion.WithResource("namespaces"), fields.Everything())
	f := &Cache{
		live:           live,
		self:           kubewatch.New(watchSource("nodes", self, trimMetadata, log)),
		namespaces:     kubewatch.New(watchSource("namespaces", namespaces, trimMetadata, log)),
		namespaceAsked: make(chan struct{}),
	}
	ofPods, err := PodSource(cfg, node, log)
	if err != nil {
		return nil, err
	}
	ofPods.Same = func(before, after PodState) bool { return before.Launcher == nil && after.Launcher == nil }
	ofPods.Changed = func() {
		if f.LaunchersChanged != nil {
			f.LaunchersChanged()
		}
	}
	ofPods.Observe = f.announcePods
	f.pods = kubewatch.New(ofPods)
	return f, nil
}

func (c *Cache) announcePods(kubewatch.Event[string, PodState]) {
	if c.PodsChanged != nil {
		c.PodsChanged()
	}
}

// PodSource describes the watch of the pods of one node, by namespace/name.
func PodSource(cfg *rest.Config, node string, log *slog.Logger) (kubewatch.Source[string, PodState], error) {
	// The kubelet asks for the same form. So the API server encodes each change once for both.
	whole, err := apiclient.CoreREST(cfg, runtime.ContentTypeProtobuf)
	if err != nil {
		return kubewatch.Source[string, PodState]{}, err
	}
	pods := cache.NewListWatchFromClient(whole, "pods", "", fields.OneTermEqualSelector("spec.nodeName", node))
	return watchSource("pods", pods, PodStateOf, log), nil
}

// PolicySource describes the watch of which NetworkPolicies exist, by namespace/name.
func PolicySource(client metadata.Interface, log *slog.Logger) kubewatch.Source[string, struct{}] {
	resource := networkingv1.SchemeGroupVersion.WithResource("networkpolicies")
	keepNothing := func(*metav1.PartialObjectMetadata) struct{} { return struct{}{} }
	return watchSource(resource.Resource, metadataListWatch(client, resource, fields.Everything()), keepNothing, log)
}

// Live returns the Reader for questions that no watch may answer.
func (c *Cache) Live() *Reader { return c.live }

func trimMetadata(m *metav1.PartialObjectMetadata) Meta { return metaOf(m) }

// watchSource describes a watch of objects of type O, by namespace/name. It stores only the result of trim.
func watchSource[O metav1.Object, V any](resource string, server *cache.ListWatch, trim func(O) V, log *slog.Logger) kubewatch.Source[string, V] {
	return kubewatch.Source[string, V]{
		Resource: resource, Server: server, Otherwise: "until they are, each is read when it is needed", Log: log,
		Trim: TrimByName(trim),
	}
}

// TrimByName returns the Trim of a watch that keeps objects of type O by namespace/name.
func TrimByName[O metav1.Object, V any](trim func(O) V) func(metav1.Object) (string, V, bool) {
	return func(o metav1.Object) (key string, v V, ok bool) {
		object, ok := o.(O)
		if !ok {
			return "", v, false
		}
		return cache.MetaObjectToName(o).String(), trim(object), true
	}
}

// metadataListWatch lists and watches the metadata of objects, without spec and status.
func metadataListWatch(client metadata.Interface, resource schema.GroupVersionResource, which fields.Selector) *cache.ListWatch {
	objects := client.Resource(resource)
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			o.FieldSelector = which.String()
			return objects.List(ctx, o)
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
			o.FieldSelector = which.String()
			return objects.Watch(ctx, o)
		},
	}
}

// Run watches until ctx ends. An error does not end Run: the watch is tried again after growing
// pauses, and the error is logged once.
func (c *Cache) Run(ctx context.Context) error {
	var running sync.WaitGroup
	running.Go(func() { c.pods.Run(ctx) })
	running.Go(func() { c.self.Run(ctx) })
	running.Go(func() {
		// A cluster can have thousands of namespaces. A node needs none of them while no pod asks
		// for an address, so the watch starts with the first question.
		select {
		case <-c.namespaceAsked:
			c.namespaces.Run(ctx)
		case <-ctx.Done():
		}
	})
	running.Wait()
	return nil
}

// WaitSynced returns nil when the pods of the node are known (INV-14, case D7). If ctx ends first,
// the error says why they are not known. Pod, Node and Namespace may be called before.
func (c *Cache) WaitSynced(ctx context.Context) error { return c.pods.Wait(ctx) }

// Pods returns the pods of the node, as last seen, in no order. Before WaitSynced has returned, the
// list is empty even if the node has pods.
func (c *Cache) Pods() []PodState { return c.pods.All() }

// SelectPods is Pods, but copies only the pods that match. matches must neither block nor use the Cache.
func (c *Cache) SelectPods(matches func(PodState) bool) []PodState { return c.pods.Select(matches) }

// Launchers returns the pods of the node that run a VM.
func (c *Cache) Launchers() []PodState {
	return c.SelectPods(func(p PodState) bool { return p.Launcher != nil })
}

// Pod returns the pod with this name. The runtime knows the pod by uid. If the watch has a pod with
// another UID, or uid is "", Pod returns the object that the API server has now. The caller
// compares the UIDs (case D2).
func (c *Cache) Pod(ctx context.Context, namespace, name, uid string) (Meta, error) {
	if p, found, current := c.pods.Get(namespace + "/" + name); found && current && p.Is(uid) {
		return p.Meta, nil
	}
	return c.live.Pod(ctx, namespace, name, uid)
}

// namespacesTimeout is how long the first pods wait for the watch of namespaces, which saves each of them a call.
const namespacesTimeout = time.Second

// Namespace returns a namespace.
func (c *Cache) Namespace(ctx context.Context, name string) (Meta, error) {
	c.askedOnce.Do(func() {
		close(c.namespaceAsked)
		ctx, cancel := context.WithTimeout(ctx, namespacesTimeout)
		defer cancel()
		_ = c.namespaces.Wait(ctx) // without the watch each caller asks the API server
	})
	if m, found, current := c.namespaces.Get(name); found && current {
		return m, nil
	}
	// On a busy node the watch can be late for many pods. An error may be that of another caller's context.
	shared, err, isShared := c.namespaceReads.Do(name, func() (any, error) { return c.live.Namespace(ctx, name) })
	if err != nil && isShared {
		return c.live.Namespace(ctx, name)
	}
	m, _ := shared.(Meta)
	return m, err
}

// Node returns a node. The node of this Cache needs no call.
func (c *Cache) Node(ctx context.Context, name string) (Meta, error) {
	if m, found, current := c.self.Get(name); found && current {
		return m, nil
	}
	return c.live.Node(ctx, name)
}

// SeenNodeUID returns the UID of a Node as the watch of this Cache has last seen it, or "". It makes no call.
func (c *Cache) SeenNodeUID(name string) string {
	m, _, _ := c.self.Get(name)
	return m.UID
}
