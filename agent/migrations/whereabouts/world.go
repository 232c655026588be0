// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// migrationFacts has everything that was read from the cluster. The pods are read last, so the pod of an entry or
// of an allocation is missing only if the pod has ended.
type migrationFacts struct {
	program        problem.Program // which plans and differences advise
	direction      migration.Direction
	definitions    []*unstructured.Unstructured
	ipPoolObjects  []*unstructured.Unstructured
	slicePools     []*unstructured.Unstructured
	overlapObjects []*unstructured.Unstructured
	allod          snapshot.Snapshot
	later          snapshot.Snapshot // read after the pods, if an address in use seemed to be missing
	pods           map[string]*pod   // by namespace/name
	agents         map[string]bool   // nodes with a running agent of Allod
	notReadyNodes  []string          // nodes that are not Ready, and may still run deleted pods
	offNodes       []string          // nodes that are out of service
}

// world has the networks, IPPools and ranges that the facts describe. Its methods do no I/O.
type world struct {
	migrationFacts
	networks   []*network
	ipPools    []*ipPool
	ranges     []*addrRange          // by address space and address
	unparsable []migrations.Obstacle // objects that do not parse
	damaged    []migrations.Obstacle // those of them that a move has written
}

// network is a NetworkAttachmentDefinition that uses whereabouts, or did before the move.
type network struct {
	ref
	config
	object *unstructured.Unstructured
	moved  bool           // spec.config no longer names whereabouts
	slices []netip.Prefix // those with a node
	space  string         // the address space in Allod
}

func (n *network) String() string { return definitionName(n.ref) }

func definitionName(r ref) string { return "NetworkAttachmentDefinition " + r.String() }

// hasName reports whether a name in a network-status means n.
func (n *network) hasName(name string) bool {
	return name == n.ref.String() || name == n.ref.name || name == n.config.name
}

// addrRange is a group of overlapping ranges of whereabouts in one address space. It becomes one pool of Allod.
type addrRange struct {
	space    string
	cidr     netip.Prefix
	networks []*network
	ipPools  []*ipPool  // all of the space that overlap cidr, whatever their names (case X22)
	pool     *pool.Pool // nil: it does not exist
	spec     pool.Spec  // what the pool is to be
}

func (r *addrRange) String() string {
	if r.space == "" {
		return r.cidr.String()
	}
	return fmt.Sprintf("%s (%s)", r.cidr, r.space)
}

func (r *addrRange) poolName() string {
	if r.pool != nil {
		return r.pool.Name
	}
	return r.ownName()
}

// ownName is the name of the reservation for r, and of a pool that the move makes for it.
func (r *addrRange) ownName() string {
	return migration.PoolNameIn(r.space, migration.Whereabouts, r.cidr)
}

func (r *addrRange) overlaps(space string, cidr netip.Prefix) bool {
	return r.space == space && r.cidr.Overlaps(cidr)
}

// servedCIDR returns the CIDR in which Allod may have records for r. It is wider than r.cidr if the pool was widened.
func (r *addrRange) servedCIDR() netip.Prefix {
	if r.pool != nil && r.pool.Spec.CIDR.Bits() < r.cidr.Bits() {
		return r.pool.Spec.CIDR
	}
	return r.cidr
}

// hasNetwork reports whether a name in a network-status means a network of r.
func (r *addrRange) hasNetwork(name string) bool {
	return slices.ContainsFunc(r.networks, func(n *network) bool { return n.hasName(name) })
}

func compareRanges(a, b *addrRange) int {
	return cmp.Or(cmp.Compare(a.space, b.space), a.cidr.Compare(b.cidr))
}

func newWorld(f migrationFacts) *world {
	w := &world{migrationFacts: f}
	for _, o := range f.definitions {
		w.addNetwork(o)
	}
	for _, o := range f.ipPoolObjects {
		p, err := parseIPPool(o)
		if err == nil {
			w.ipPools = append(w.ipPools, p)
			continue
		}
		w.addFault(p.stage != open, migrations.Obstacle{Object: p.String(), What: err.Error(), Action: "correct the IPPool, or delete it if no pod uses it"})
	}
	for _, n := range w.networks {
		w.expectIPPools(n)
	}
	w.assignSpaces()
	w.buildRanges()
	return w
}

// addFault notes an object that does not parse. ours says whether a move has written it.
func (w *world) addFault(ours bool, o migrations.Obstacle) {
	o.What = strings.ReplaceAll(o.What, "\n", "; ")
	w.unparsable = append(w.unparsable, o)
	if ours {
		w.damaged = append(w.damaged, o)
	}
}

func configOf(o *unstructured.Unstructured) string {
	text, _, _ := unstructured.NestedString(o.Object, "spec", "config")
	return text
}

// addNetwork adds a NetworkAttachmentDefinition to w.networks if it uses whereabouts. For one that is moved
// already, it parses the saved configuration instead. A configuration that does not parse becomes a fault.
func (w *world) addNetwork(o *unstructured.Unstructured) {
	n := &network{ref: refOf(o), object: o}
	var err error
	n.config, err = parseConfig(configOf(o), o.GetName())
	field, action := "spec.config", "correct the configuration, or delete the object if no pod uses it"
	if saved, ok := o.GetAnnotations()[configKey]; ok && errors.Is(err, errOtherIPAM) {
		n.moved = true
		field, action = "annotation "+configKey, "restore the annotation: it had the configuration from before the migration"
		n.config, err = parseConfig(saved, o.GetName())
	}
	switch {
	case err == nil:
		w.networks = append(w.networks, n)
	case n.moved || !errors.Is(err, errOtherIPAM):
		w.addFault(n.moved, migrations.Obstacle{Object: n.String(), What: fmt.Sprintf("%s: %v", field, err), Action: action})
	}
}

// recordNamespaces returns the namespaces in which whereabouts keeps its records.
func (w *world) recordNamespaces() []string {
	found := map[string]bool{}
	for _, o := range slices.Concat(w.ipPoolObjects, w.slicePools) {
		found[o.GetNamespace()] = true
	}
	if len(found) == 0 {
		return []string{metav1.NamespaceSystem}
	}
	return slices.Sorted(maps.Keys(found))
}

// expectIPPools notes the IPPools from which n allocates, whether or not they exist (case X22).
func (w *world) expectIPPools(n *network) {
	if !n.sliced {
		for _, namespace := range w.recordNamespaces() {
			for _, s := range n.spans {
				w.expectIPPool(n, namespace, nodeSlice{Range: s.cidr.String()})
			}
		}
		return
	}
	name := n.scope
	if name == "" {
		name = n.config.name
	}
	for _, o := range w.slicePools {
		var status struct{ Allocations []nodeSlice }
		if o.GetName() != name || decodeField(o, "status", &status) != nil {
			continue
		}
		for _, s := range status.Allocations {
			if cidr, err := parseCIDR(s.Range); err == nil && s.Node != "" {
				n.slices = append(n.slices, cidr.Masked())
				w.expectIPPool(n, o.GetNamespace(), s)
			}
		}
	}
}

// expectIPPool notes that n allocates from the IPPool for s. If that IPPool does not exist yet, it adds an open
// one without an object. For a network without node slices, s has the whole range and no node.
func (w *world) expectIPPool(n *network, namespace string, s nodeSlice) {
	r := ref{namespace, objectName(n.scope, s.Node, s.Range)}
	i := slices.IndexFunc(w.ipPools, func(p *ipPool) bool { return p.ref == r })
	if i < 0 {
		cidr, _ := parseCIDR(s.Range)
		i = len(w.ipPools)
		w.ipPools = append(w.ipPools, &ipPool{ref: r, rangeText: s.Range, base: cidr.Addr(), cidr: cidr.Masked(), stage: open})
	}
	p := w.ipPools[i]
	p.users = append(p.users, n)
	p.node = s.Node
}

// buildRanges merges the overlapping CIDRs of the networks into w.ranges, and gives each range its networks, its
// pool of Allod and its IPPools. A pool of an earlier command is a range too, even if its networks were deleted.
func (w *world) buildRanges() {
	var subnets []*addrRange
	for _, n := range w.networks {
		for _, s := range n.spans {
			subnets = append(subnets, &addrRange{space: n.space, cidr: s.cidr})
		}
	}
	slices.SortFunc(subnets, compareRanges) // a CIDR comes before those that it contains
	for _, r := range subnets {
		if len(w.ranges) == 0 || !w.ranges[len(w.ranges)-1].overlaps(r.space, r.cidr) {
			r.networks = filter(w.networks, func(n *network) bool { return n.space == r.space && n.spanIn(r.cidr).usable != nil })
			w.ranges = append(w.ranges, r)
		}
	}
	for _, p := range w.madePools() {
		i := slices.IndexFunc(w.ranges, func(r *addrRange) bool { return r.ownName() == p.Name })
		if i < 0 {
			i = len(w.ranges)
			w.ranges = append(w.ranges, &addrRange{space: p.Spec.AddressSpace, cidr: migration.OriginalCIDR(p, migration.Whereabouts)})
		}
		w.ranges[i].pool = &p
	}
	w.addSharedPools()
	slices.SortStableFunc(w.ranges, compareRanges)
	for _, r := range w.ranges {
		r.ipPools = filter(w.ipPools, func(p *ipPool) bool { return r.overlaps(p.space, p.cidr) })
		r.spec = r.planSpec()
	}
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}

// rangesInUse returns the ranges that networks use.
func (w *world) rangesInUse() []*addrRange {
	return filter(w.ranges, func(r *addrRange) bool { return len(r.networks) > 0 })
}

// ipPoolsAt returns the IPPools of the ranges that are at one of the stages, each once.
func (w *world) ipPoolsAt(ranges []*addrRange, stages ...stage) []*ipPool {
	return filter(w.ipPools, func(p *ipPool) bool {
		return slices.Contains(stages, p.stage) && slices.ContainsFunc(ranges, func(r *addrRange) bool { return r.overlaps(p.space, p.cidr) })
	})
}

// rewriteNetwork returns the configuration of n that calls Allod; see [config.rewriteForAllod].
func (w *world) rewriteNetwork(n *network) (string, error) {
	return n.rewriteForAllod(n.space, func(s span) []string {
		r := filter(w.rangesInUse(), func(r *addrRange) bool { return r.overlaps(n.space, s.cidr) })[0]
		return migrations.ListReferences(r.wantedPool(asEnabled), s.usable) // reviewSharing refuses addresses of Services
	})
}

// hasIPPoolAt reports whether an IPPool of r is at one of the stages.
func (r *addrRange) hasIPPoolAt(stages ...stage) bool {
	return slices.ContainsFunc(r.ipPools, func(p *ipPool) bool { return slices.Contains(stages, p.stage) })
}

// isEnabled reports whether the pool may be handing out addresses to pods.
func (r *addrRange) isEnabled() bool {
	return r.pool != nil && !r.pool.Spec.Disabled && !r.pool.Deleting && (!r.isShared() || hasPodRanges(*r.pool))
}

// mayHaveServed reports whether Allod may have allocations in r of which whereabouts does not know.
func (r *addrRange) mayHaveServed() bool {
	if r.pool == nil {
		return false
	}
	hasMovedNetwork := slices.ContainsFunc(r.networks, func(n *network) bool { return n.moved })
	return r.isEnabled() || hasMovedNetwork || r.hasIPPoolAt(booked, returned, finished)
}

// isFinished reports whether r is Allod's for good. That is so if an IPPool is at the stage finished, or if
// neither a network nor a closed IPPool is left, as after whereabouts was uninstalled.
func (r *addrRange) isFinished() bool {
	if r.hasIPPoolAt(finished) {
		return true
	}
	return len(r.networks) == 0 && !r.hasIPPoolAt(closed, booked, returned)
}

func (w *world) isServing(r *addrRange) bool {
	return r.isEnabled() && snapshot.Standings(w.allod.In(r.space).Pools)[r.poolName()].Serves()
}

// isServingAll reports whether the pool serves, and has the ranges of all networks of r in effect.
func (w *world) isServingAll(r *addrRange) bool {
	return w.isServing(r) && slices.EqualFunc(r.pool.Spec.Ranges, r.spec.Ranges, func(a, b pool.AddressRange) bool { return a.Name == b.Name })
}

// overlapReservationsIn returns the OverlappingRangeIPReservations for addresses of r.
func (w *world) overlapReservationsIn(r *addrRange) (out []overlapReservation) {
	for _, o := range w.overlapObjects {
		for _, n := range r.networks {
			if g, ok := parseOverlapReservation(o, n.scope); ok && r.cidr.Contains(g.addr) {
				out = append(out, g)
				break
			}
		}
	}
	return out
}

// allocationsIn returns the allocations of the blocks in cidr.
func allocationsIn(blocks []snapshot.Block, cidr netip.Prefix) iter.Seq[snapshot.Place] {
	return func(yield func(snapshot.Place) bool) {
		for _, b := range blocks {
			if !b.CIDR.Overlaps(cidr) {
				continue
			}
			for a, s := range b.All() {
				if s.State == block.Allocated && cidr.Contains(a) && !yield(snapshot.Place{Addr: a, Block: b, Slot: s}) {
					return
				}
			}
		}
	}
}
