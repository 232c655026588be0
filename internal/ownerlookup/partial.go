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
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
	cache   *Cache
	pods    map[podName]*corev1.Pod // that were read; nil: there is none
	nodes   map[string]*corev1.Node // likewise
	refusal error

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
	s, err := ReadPermitted(ctx, cfg, holders)
	if err != nil {
		return nil, err
	}
	if s.refusal != nil {
		return nil, s.refusal
	}
	return s, nil
}

// ReadPermitted is like [Read], but a pod or node that the account may not read stays Unknown, see [Partial.Refusal].
func ReadPermitted(ctx context.Context, cfg *rest.Config, holders []owner.Holder) (*Partial, error) {
	f, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	podNames, nodeNames := map[podName]bool{}, map[string]bool{}
	for _, h := range holders {
		if owner.IsPod(h.Type) && h.Namespace != "" && h.Pod != "" {
			podNames[podName{h.Namespace, h.Pod}] = true
		}
		if h.Node != "" {
			nodeNames[h.Node] = true
		}
	}
	s := &Partial{cache: f}
	readPod := func(ctx context.Context, n podName) (*corev1.Pod, error) {
		return f.server.readPod(ctx, n.namespace, n.name)
	}
	if s.pods, s.refusal = readEach(ctx, podNames, skipRefusedNamespaces(readPod)); s.refusal != nil && !apierrors.IsForbidden(s.refusal) {
		return nil, s.refusal
	}
	if s.nodes, err = readEach(ctx, nodeNames, f.server.readNode); err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	s.refusal = cmp.Or(s.refusal, err)
	s.vms, s.vmFault = readEach(ctx, vmsNamedBy(holders), skipRefusedNamespaces(f.server.readVM))
	for _, vm := range s.vms {
		s.refusal = cmp.Or(s.refusal, vm.nodeRefusal)
	}
	s.keepers, s.keeperFault = readEach(ctx, keepersNamedBy(holders), f.server.readKeeper)
	return s, errors.Join(f.pods.Set(listExisting(s.pods)), f.nodes.Set(listExisting(s.nodes)), context.Cause(ctx))
}

// listExisting returns the objects that are not nil.
func listExisting[K comparable, V any](read map[K]*V) (objects []any) {
	for _, o := range read {
		if o != nil {
			objects = append(objects, o)
		}
	}
	return objects
}

// skipRefusedNamespaces returns a function like read that repeats the refusal of a namespace without a further call. A
// tenant would otherwise send a request in vain for each owner of every other team.
func skipRefusedNamespaces[N podName | vmName, V any](read func(context.Context, N) (V, error)) func(context.Context, N) (V, error) {
	var refusals sync.Map // by namespace
	return func(ctx context.Context, name N) (none V, _ error) {
		namespace := podName(name).namespace
		if refusal, wasRefused := refusals.Load(namespace); wasRefused {
			return none, refusal.(error)
		}
		object, err := read(ctx, name)
		if apierrors.IsForbidden(err) {
			refusals.Store(namespace, err)
		}
		return object, err
	}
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
	if _, wasRead := s.nodes[name]; !wasRead {
		return owner.Unknown
	}
	return s.cache.Node(name)
}

// Nodes returns those of the nodes that were read that exist, in no order.
func (s *Partial) Nodes() []NodeSummary { return s.cache.Nodes() }

// Owners implements gc.OwnerLookup.
func (s *Partial) Owners(of ...owner.Holder) []owner.Presence { return gc.Each(of, s.ownerPresence) }

func (s *Partial) ownerPresence(h owner.Holder) owner.Presence {
	is := s.cache.Owners(h)[0]
	if !owner.IsPod(h.Type) {
		return is
	}
	// A pod that is gone from the API server may still run, and only its node tells.
	needsNode := h.Node != "" && (is == owner.Absent || is == owner.NodeBound)
	if !s.HasRead(h.Namespace, h.Pod) || (needsNode && s.Node(h.Node) == owner.Unknown) {
		return owner.Unknown
	}
	return is
}

// HasRead reports whether the API server has said if a pod exists.
func (s *Partial) HasRead(namespace, name string) bool {
	_, wasRead := s.pods[podName{namespace, name}]
	return wasRead
}

// Refusal returns why the account could not read one of the pods or nodes, or nil.
func (s *Partial) Refusal() error { return s.refusal }

// SetKinds sets [Cache.Kinds].
func (s *Partial) SetKinds(kinds map[ipam.OwnerKind]Kind) { s.cache.Kinds = kinds }

// Live returns the live side of s. What only a pod's status tells is remembered from s.
func (s *Partial) Live() *Live { return s.cache.Live() }

// Pod returns a pod as it was read; nil if there is none, or it was not read. It must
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
