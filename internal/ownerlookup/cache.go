// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam"
)

// Cache implements gc.OwnerLookup with all pods and nodes of a cluster, from memory. Before the first
// list is complete, every answer is Unknown (INV-14).
//
// While a watch is broken, pods and nodes seen earlier still count as existing. Every other owner
// is Unknown, because it may have been created since (INV-2). Otherwise a pass would report all
// pods of that time as leaked.
//
// A working watch is late as well: by milliseconds, or by up to 45 s if its connection dies
// silently. So the Runner asks [Live] before it releases anything.
//
// Methods are safe for concurrent use.
type Cache struct {
	// Kinds answer for owners other than pods and VMs, such as services. Set them before the first
	// question. An owner of any other kind is Unknown.
	Kinds map[ipam.OwnerKind]Kind
	// NodesChanged, unless nil, is called after each change of the result of Nodes. Set it before Run. It
	// must not block.
	NodesChanged func()

	server  *server
	pods    *kubewatch.Objects[key, *namedPod]
	nodes   *kubewatch.Objects[string, NodeSummary]
	virt    *kubeVirt
	keepers *keepers
	reports *nodeReports
	visit   func(metav1.Object) // see ListAndVisit; nil otherwise
}

// Kind answers for the owners of one kind, from memory and from the API server, as
// gc.OwnerLookup and gc.LiveLookup do.
type Kind struct {
	Owner func(h owner.Holder) owner.Presence
	Live  func(ctx context.Context, h owner.Holder) (owner.Presence, error)
}

var _ gc.OwnerLookup = (*Cache)(nil)

// New returns the Cache of a cluster. It makes no call; Run does. Faults of the watches
// go to log.
func New(cfg *rest.Config, log *slog.Logger) (*Cache, error) {
	s, err := newServer(cfg)
	if err != nil {
		return nil, err
	}
	return newCache(s, s.podListWatch(fields.Everything()), log), nil
}

// otherwise is the consequence of a missing watch, for the log.
const otherwise = "until they are, none is treated as deleted"

func newCache(s *server, which *cache.ListWatch, log *slog.Logger) *Cache {
	f := &Cache{
		server:  s,
		keepers: newKeepers(s, log),
		reports: newNodeReports(s, log),
		virt:    newKubeVirt(s.vmListWatch(), s.instanceListWatch(), log),
	}
	f.pods = kubewatch.New(kubewatch.Source[key, *namedPod]{
		Resource: pods, Server: which, Trim: withVisit(f, f.trimPod), Latest: true, Otherwise: otherwise, Log: log,
	})
	f.nodes = kubewatch.New(kubewatch.Source[string, NodeSummary]{
		Resource: nodes, Server: s.nodeListWatch(), Trim: withVisit(f, trimNode), Latest: true, Otherwise: otherwise, Log: log, Same: NodeSummary.equal,
		Changed: func() {
			if f.NodesChanged != nil {
				f.NodesChanged()
			}
		},
	})
	return f
}

// withVisit returns trim, which first shows the object to f.visit.
func withVisit[K, V any](f *Cache, trim func(metav1.Object) (K, V, bool)) func(metav1.Object) (K, V, bool) {
	return func(o metav1.Object) (K, V, bool) {
		if f.visit != nil {
			f.visit(o)
		}
		return trim(o)
	}
}

// List returns a Cache that does not change, with the present pods and nodes. Run must not be called on
// it. After each page progress gets the number of pods read so far.
//
// Read the allocations before the pods. Then every owner that is missing among the pods was deleted
// in between, and no owner is missing because it was created later (case D1).
func List(ctx context.Context, cfg *rest.Config, progress func(n int)) (*Cache, error) {
	return ListAndVisit(ctx, cfg, progress, nil)
}

// ListAndVisit is like [List], and passes each whole Node and pod to visit, so that the caller need not list them
// again. If a list has to start over, visit gets some objects twice.
func ListAndVisit(ctx context.Context, cfg *rest.Config, progress func(n int), visit func(metav1.Object)) (*Cache, error) {
	f, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	f.visit = visit
	if err := f.nodes.Fill(ctx, func(int) {}); err != nil {
		return nil, err
	}
	if err := f.pods.Fill(ctx, progress); err != nil {
		return nil, err
	}
	return f, nil
}

// Run watches until ctx ends. After a fault it tries again, with growing delays. It logs each fault
// once.
func (c *Cache) Run(ctx context.Context) error {
	var running sync.WaitGroup
	running.Go(func() { c.pods.Run(ctx) })
	running.Go(func() { c.nodes.Run(ctx) })
	running.Go(func() { c.virt.run(ctx) })
	running.Go(func() { c.keepers.run(ctx) })
	running.Go(func() { c.reports.run(ctx, c.reports.byNode.Run) })
	running.Wait()
	return nil
}

// WaitSynced returns when the pods and nodes of the cluster are known. If ctx ends before, the
// error says why they are not.
func (c *Cache) WaitSynced(ctx context.Context) error {
	return errors.Join(c.nodes.Wait(ctx), c.pods.Wait(ctx))
}

// Fault returns why pods or nodes are not watched at the moment, or nil.
func (c *Cache) Fault() error { return errors.Join(c.nodes.Fault(), c.pods.Fault()) }

// NodeGone receives a value after a node was deleted, so that the next pass can come early. The
// channel has room for one value, however many nodes were deleted.
func (c *Cache) NodeGone() <-chan struct{} { return c.nodes.Gone() }

// Node implements gc.OwnerLookup.
func (c *Cache) Node(name string) owner.Presence {
	n, exists, current := c.nodes.Get(name)
	switch {
	case exists:
		return n.Is
	case name != "" && current:
		return owner.Absent
	}
	return owner.Unknown
}

// Owners implements gc.OwnerLookup.
func (c *Cache) Owners(of ...owner.Holder) []owner.Presence {
	keys := make([]key, len(of))
	for i := range of {
		keys[i] = keyOf(of[i].Namespace, of[i].Pod)
	}
	pods, current := c.pods.GetAll(keys)
	_, _, nodesCurrent := c.nodes.Get("") // only asks whether the watch works
	current = current && nodesCurrent     // a deleted pod may still run if its node has stopped answering since
	// Each pod is somewhere else in memory. This loop makes the processor fetch all of them at
	// once. Without the loop Owners takes nearly twice as long, because it waits for each pod in
	// turn.
	uids := make([]uid, len(of))
	for i, p := range pods {
		if p != nil {
			uids[i] = p.uid
		}
	}
	is := make([]owner.Presence, len(of))
	for i := range of {
		is[i] = c.ownerPresence(&of[i], pods[i], current)
	}
	return is
}

// ownerPresence returns the presence of h. p is the cached pod with the name of h, or nil. If current is false, the
// cache may miss changes, so a pod is Unknown unless it was last seen Present or Terminating.
func (c *Cache) ownerPresence(h *owner.Holder, p *namedPod, current bool) owner.Presence {
	if !owner.IsPod(h.Type) {
		if k, ok := c.Kinds[owner.KindOf(h.Type).Noun]; ok {
			return k.Owner(*h)
		}
		return owner.Unknown
	}
	if h.Namespace == "" || h.Pod == "" {
		return owner.Unknown
	}
	var known *pod
	if p != nil {
		known = &p.pod
	}
	is := podPresence(known, h)
	if is == owner.Unreported && owner.KindOf(h.Type).NotInStatus {
		is = owner.Present
	}
	if !current && is != owner.Present && is != owner.Terminating {
		return owner.Unknown
	}
	return is
}

// Pod is a pod that uses addresses.
type Pod struct {
	Namespace, Name string
	UID             string // as the container runtime knows it: a mirror pod has the UID of its static pod
	Node            string
	Addrs           []netip.Addr // all reported addresses, each once
	HostNetwork     bool         // the addresses belong to the node
	Annotated       int          // so many of the last Addrs are only in the annotation network-status
	// Apart has, by named address space, those Addrs that are on a network which Allod does not serve in that space.
	// Cache leaves it empty, because only the definitions of the networks tell.
	Apart map[string][]netip.Addr
}

// MayLackSandbox reports whether a pod is being deleted, is gone or has no sandbox, so that it may have given up the
// addresses that it has reported.
func (c *Cache) MayLackSandbox(namespace, name string) bool {
	p, exists, _ := c.pods.Get(keyOf(namespace, name))
	return !exists || p.deleting || p.lacksSandbox
}

// Used returns the cached pods, in no order. Finished pods are left out, because they use no
// address, even if they report some. The annotation of a pod without a node or a sandbox is copied or outdated, and
// is ignored.
func (c *Cache) Used() iter.Seq[Pod] {
	return func(yield func(Pod) bool) {
		for _, p := range c.pods.All() {
			if p.finished {
				continue
			}
			id := p.static
			if id == "" {
				id = p.uid.String()
			}
			var addrs []netip.Addr
			for _, a := range p.addrs() {
				if !slices.Contains(addrs, a) {
					addrs = append(addrs, a)
				}
			}
			lacksSandbox := p.lacksSandbox && !p.deleting && c.Node(p.node.Value()) != owner.Silent
			if p.node.Value() == "" || lacksSandbox {
				addrs = addrs[:min(len(addrs), int(p.inStatus))]
			}
			used := Pod{
				Namespace: p.namespace.Value(), Name: p.name, UID: id, Node: p.node.Value(),
				Addrs: addrs, HostNetwork: p.hostNetwork, Annotated: len(addrs) - int(p.inStatus),
			}
			if !yield(used) {
				return
			}
		}
	}
}
