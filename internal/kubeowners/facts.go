// SPDX-License-Identifier: Apache-2.0

package kubeowners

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

// Facts implements gc.Facts with all pods and nodes of a cluster, from memory. Before the first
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
type Facts struct {
	// Kinds answer for owners other than pods and VMs, such as services. Set them before the first
	// question. An owner of any other kind is Unknown.
	Kinds map[ipam.OwnerKind]Kind
	// NodesChanged, unless nil, is called after each change of the result of Nodes. Set it before Run. It
	// must not block.
	NodesChanged func()

	server  *server
	pods    *kubewatch.Objects[key, *namedPod]
	nodes   *kubewatch.Objects[string, Node]
	virt    *kubeVirt
	keepers *keepers
	reports *nodeReports
	visit   func(metav1.Object) // see ListAndVisit; nil otherwise
}

// Kind answers for the owners of one kind, from memory and from the API server, as
// gc.Facts and gc.LiveFacts do.
type Kind struct {
	Owner func(h owner.Holder) owner.Presence
	Live  func(ctx context.Context, h owner.Holder) (owner.Presence, error)
}

var _ gc.Facts = (*Facts)(nil)

// New returns the Facts of a cluster. It makes no call; Run does. Faults of the watches
// go to log.
func New(cfg *rest.Config, log *slog.Logger) (*Facts, error) {
	s, err := newServer(cfg)
	if err != nil {
		return nil, err
	}
	return newFacts(s, s.podListWatch(fields.Everything()), log), nil
}

// otherwise is the consequence of a missing watch, for the log.
const otherwise = "until they are, none is treated as deleted"

func newFacts(s *server, which *cache.ListWatch, log *slog.Logger) *Facts {
	f := &Facts{
		server:  s,
		keepers: newKeepers(s, log),
		reports: newNodeReports(s, log),
		virt:    newKubeVirt(s.vmListWatch(), s.instanceListWatch(), log),
	}
	f.pods = kubewatch.New(kubewatch.Source[key, *namedPod]{
		Resource: pods, Server: which, Trim: withVisit(f, f.trimPod), Latest: true, Otherwise: otherwise, Log: log,
	})
	f.nodes = kubewatch.New(kubewatch.Source[string, Node]{
		Resource: nodes, Server: s.nodeListWatch(), Trim: withVisit(f, trimNode), Latest: true, Otherwise: otherwise, Log: log, Same: Node.equal,
		Changed: func() {
			if f.NodesChanged != nil {
				f.NodesChanged()
			}
		},
	})
	return f
}

// withVisit returns trim, which first shows the object to f.visit.
func withVisit[K, V any](f *Facts, trim func(metav1.Object) (K, V, bool)) func(metav1.Object) (K, V, bool) {
	return func(o metav1.Object) (K, V, bool) {
		if f.visit != nil {
			f.visit(o)
		}
		return trim(o)
	}
}

// List returns Facts that do not change, with the present pods and nodes. Run must not be called on
// them. After each page progress gets the number of pods read so far.
//
// Read the allocations before the pods. Then every owner that is missing among the pods was deleted
// in between, and no owner is missing because it was created later (case D1).
func List(ctx context.Context, cfg *rest.Config, progress func(n int)) (*Facts, error) {
	return ListAndVisit(ctx, cfg, progress, nil)
}

// ListAndVisit is like [List], and passes each whole Node and pod to visit, so that the caller need not list them
// again. If a list has to start over, visit gets some objects twice.
func ListAndVisit(ctx context.Context, cfg *rest.Config, progress func(n int), visit func(metav1.Object)) (*Facts, error) {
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
func (f *Facts) Run(ctx context.Context) error {
	var running sync.WaitGroup
	running.Go(func() { f.pods.Run(ctx) })
	running.Go(func() { f.nodes.Run(ctx) })
	running.Go(func() { f.virt.run(ctx) })
	running.Go(func() { f.keepers.run(ctx) })
	running.Go(func() { f.reports.run(ctx, f.reports.byNode.Run) })
	running.Wait()
	return nil
}

// WaitSynced returns when the pods and nodes of the cluster are known. If ctx ends before, the
// error says why they are not.
func (f *Facts) WaitSynced(ctx context.Context) error {
	return errors.Join(f.nodes.Wait(ctx), f.pods.Wait(ctx))
}

// Fault returns why pods or nodes are not watched at the moment, or nil.
func (f *Facts) Fault() error { return errors.Join(f.nodes.Fault(), f.pods.Fault()) }

// NodeGone receives a value after a node was deleted, so that the next pass can come early. The
// channel has room for one value, however many nodes were deleted.
func (f *Facts) NodeGone() <-chan struct{} { return f.nodes.Gone() }

// Node implements gc.Facts.
func (f *Facts) Node(name string) owner.Presence {
	n, exists, current := f.nodes.Get(name)
	switch {
	case exists:
		return n.Is
	case name != "" && current:
		return owner.Absent
	}
	return owner.Unknown
}

// Owners implements gc.Facts.
func (f *Facts) Owners(of ...owner.Holder) []owner.Presence {
	keys := make([]key, len(of))
	for i := range of {
		keys[i] = keyOf(of[i].Namespace, of[i].Pod)
	}
	pods, current := f.pods.GetAll(keys)
	_, _, nodesCurrent := f.nodes.Get("") // only asks whether the watch works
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
		is[i] = f.ownerPresence(&of[i], pods[i], current)
	}
	return is
}

// ownerPresence returns the presence of h. p is the cached pod with the name of h, or nil. If current is false, the
// cache may miss changes, so a pod is Unknown unless it was last seen Present or Terminating.
func (f *Facts) ownerPresence(h *owner.Holder, p *namedPod, current bool) owner.Presence {
	if !owner.IsPod(h.Type) {
		if k, ok := f.Kinds[owner.KindOf(h.Type).Noun]; ok {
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
	// Facts leaves it empty, because only the definitions of the networks tell.
	Apart map[string][]netip.Addr
}

// MayLackSandbox reports whether a pod is being deleted, is gone or has no sandbox, so that it may have given up the
// addresses that it has reported.
func (f *Facts) MayLackSandbox(namespace, name string) bool {
	p, exists, _ := f.pods.Get(keyOf(namespace, name))
	return !exists || p.deleting || p.lacksSandbox
}

// Used returns the cached pods, in no order. Finished pods are left out, because they use no
// address, even if they report some. The annotation of a pod without a node or a sandbox is copied or outdated, and
// is ignored.
func (f *Facts) Used() iter.Seq[Pod] {
	return func(yield func(Pod) bool) {
		for _, p := range f.pods.All() {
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
			lacksSandbox := p.lacksSandbox && !p.deleting && f.Node(p.node.Value()) != owner.Silent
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
