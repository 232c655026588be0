// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
)

// Partial holds facts about a few owners only, which were read one by one. It avoids listing every pod to answer a
// question about one address. Any other owner or node is Unknown. The facts do not change.
type Partial struct {
	cache *Cache
	pods  map[podName]*corev1.Pod // nil: there is none
	nodes map[string]bool         // that were read

	vms     map[vmName]vmObjects // that were read
	vmFault error

	keepers     map[keeperRef]*unstructured.Unstructured // that were read; nil: there is none
	keeperFault error
}

type podName struct{ namespace, name string }

var _ gc.OwnerLookup = (*Partial)(nil)

// parallelReads is how many objects are read at the same time.
const parallelReads = 20

// Read reads the pods, nodes, VMs and keepers that the holders name, see gc.HoldersOf. A VM or keeper
// that cannot be read is no error, see [Partial.VMFault] and [Partial.KeeperFault].
func Read(ctx context.Context, cfg *rest.Config, holders []owner.Holder) (*Partial, error) {
	f, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	s := &Partial{cache: f, pods: map[podName]*corev1.Pod{}, nodes: map[string]bool{}}
	for _, h := range holders {
		if owner.IsPod(h.Type) && h.Namespace != "" && h.Pod != "" {
			s.pods[podName{h.Namespace, h.Pod}] = nil
		}
		if h.Node != "" {
			s.nodes[h.Node] = true
		}
	}
	names, hosts := slices.Collect(maps.Keys(s.pods)), slices.Collect(maps.Keys(s.nodes))
	pods, err := readAll(ctx, names, func(n podName) (any, error) {
		p, err := f.server.readPod(ctx, n.namespace, n.name)
		if p == nil {
			return nil, err
		}
		return p, nil
	})
	if err != nil {
		return nil, err
	}
	nodes, err := readAll(ctx, hosts, func(name string) (any, error) {
		n, err := f.server.readNode(ctx, name)
		if n == nil {
			return nil, err
		}
		return n, nil
	})
	if err != nil {
		return nil, err
	}
	for _, o := range pods {
		if p, ok := o.(*corev1.Pod); ok {
			s.pods[podName{p.Namespace, p.Name}] = p
		}
	}
	s.vms, s.vmFault = readEach(ctx, vmsNamedBy(holders), f.server.readVM)
	s.keepers, s.keeperFault = readEach(ctx, keepersNamedBy(holders), f.server.readKeeper)
	return s, errors.Join(f.pods.Set(pods), f.nodes.Set(nodes), context.Cause(ctx))
}

// readAll reads the named objects side by side, and returns those that exist. Any failed read is an error.
func readAll[N any](ctx context.Context, names []N, read func(N) (any, error)) ([]any, error) {
	objects, errs := make([]any, len(names)), make([]error, len(names))
	workqueue.ParallelizeUntil(ctx, parallelReads, len(names), func(i int) { objects[i], errs[i] = read(names[i]) })
	for _, err := range append(errs, context.Cause(ctx)) {
		if err != nil {
			return nil, err // the other errors are most often the same
		}
	}
	return slices.DeleteFunc(objects, func(o any) bool { return o == nil }), nil
}

// readEach reads the objects with these keys side by side. It returns those that it could read, and one of the
// errors. An object that is missing from the result stays unknown.
func readEach[K comparable, V any](ctx context.Context, keys map[K]bool, read func(context.Context, K) (V, error)) (map[K]V, error) {
	list := slices.Collect(maps.Keys(keys))
	var mu sync.Mutex
	var fault error
	objects := map[K]V{}
	workqueue.ParallelizeUntil(ctx, parallelReads, len(list), func(i int) {
		v, err := read(ctx, list[i])
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			fault = cmp.Or(fault, err)
			return
		}
		objects[list[i]] = v
	})
	return objects, fault
}

// Node implements gc.OwnerLookup.
func (s *Partial) Node(name string) owner.Presence {
	if !s.nodes[name] {
		return owner.Unknown
	}
	return s.cache.Node(name)
}

// Nodes returns those of the nodes that were read that exist, in no order.
func (s *Partial) Nodes() []NodeSummary { return s.cache.Nodes() }

// Owners implements gc.OwnerLookup.
func (s *Partial) Owners(of ...owner.Holder) []owner.Presence { return gc.Each(of, s.ownerPresence) }

func (s *Partial) ownerPresence(h owner.Holder) owner.Presence {
	if !owner.IsPod(h.Type) {
		return s.cache.Owners(h)[0]
	}
	_, read := s.pods[podName{h.Namespace, h.Pod}]
	lacksNode := h.Node != "" && !s.nodes[h.Node] // the node decides about a static pod
	if !read || lacksNode {
		return owner.Unknown
	}
	return s.cache.Owners(h)[0]
}

// SetKinds sets [Cache.Kinds].
func (s *Partial) SetKinds(kinds map[ipam.OwnerKind]Kind) { s.cache.Kinds = kinds }

// Live returns the live side of s. What only a pod's status tells is remembered from s.
func (s *Partial) Live() *Live { return s.cache.Live() }

// Pod returns a pod as it was read; nil if there is none, or nobody asked for it. It must
// not be changed.
func (s *Partial) Pod(namespace, name string) *corev1.Pod { return s.pods[podName{namespace, name}] }

// Ended returns when the pod of h ended; the zero time if it has not, or that is not known.
func (s *Partial) Ended(h owner.Holder) time.Time {
	p := s.Pod(h.Namespace, h.Pod)
	if p == nil || string(p.UID) != h.PodUID || !podOf(p).finished {
		return time.Time{}
	}
	var last time.Time
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if t := c.State.Terminated; t != nil && t.FinishedAt.After(last) {
			last = t.FinishedAt.Time
		}
	}
	for _, c := range p.Status.Conditions { // an evicted pod has no other time
		if c.LastTransitionTime.After(last) {
			last = c.LastTransitionTime.Time
		}
	}
	return last
}

// Used is like [Cache.Used], but yields only the pods that were read.
func (s *Partial) Used() iter.Seq[Pod] { return s.cache.Used() }

// Users returns the pods that report a as their first address. It leaves out finished pods.
func Users(ctx context.Context, cfg *rest.Config, a netip.Addr) ([]Pod, error) {
	s, err := newServer(cfg)
	if err != nil {
		return nil, err
	}
	f := newCache(s, s.podListWatch(fields.OneTermEqualSelector("status.podIP", a.String())), slog.New(slog.DiscardHandler))
	if err := f.pods.Fill(ctx, func(int) {}); err != nil {
		return nil, err
	}
	return slices.Collect(f.Used()), nil
}
