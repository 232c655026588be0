// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// planRollback plans the way back to whereabouts: it disables Allod's pools, copies their allocations into the
// IPPools, deletes the pools, opens the IPPools, and restores the NetworkAttachmentDefinitions.
func (s *Source) planRollback(w *world) migrations.Plan {
	plan := migrations.Plan{Done: "whereabouts serves its ranges again"}
	pools, reservations := w.objectsToDelete()
	closedPools, saved := filter(w.ipPools, (*ipPool).canReopen), w.definitionsWithSavedConfig()
	if w.direction == "" && len(pools)+len(reservations)+len(closedPools)+len(saved)+len(w.damaged) == 0 {
		plan.Done = "no migration from whereabouts is in progress"
		if slices.ContainsFunc(w.ranges, (*addrRange).isFinished) {
			plan.Refuse("the migration", "it is finished, and cannot be rolled back", "give the network a new range of whereabouts, and restart its pods")
		}
		return plan
	}
	w.reviewRollback(&plan)
	t := stepAdder{s, &plan, migration.Rollback}
	if w.direction != migration.Rollback {
		t.addDirectionStep("record the rollback in the IPAMConfiguration")
	}
	if len(w.poolsToDisable()) > 0 {
		t.addStep("disable the pools for pods; new pods wait from now on", withoutPods, func(ctx context.Context, w *world) error { return s.applyObjects(ctx, w.poolsToDisable()) })
	}
	hasSharedPool := slices.ContainsFunc(w.rangesToReturn(), (*addrRange).isShared)
	if len(pools) > 0 || hasSharedPool {
		t.addStep("write Allod's allocations into the closed IPPools, and delete Allod's blocks", withoutPods, s.handBack)
	}
	if len(pools)+len(reservations) > 0 {
		t.addStep("delete the pools and their reservations", withoutPods, s.deletePools)
	}
	if len(closedPools) > 0 || slices.ContainsFunc(w.rangesToReturn(), (*addrRange).mayHaveServed) {
		t.addStep("open the IPPools of whereabouts", withPods, s.reopenIPPools)
	}
	if len(saved) > 0 {
		t.addStep("name whereabouts in the NetworkAttachmentDefinitions; new pods start again", withoutPods, func(ctx context.Context, w *world) error {
			return s.writeObjects(ctx, definitionResource, w.withoutSavedConfig(restoreConfig))
		})
	}
	if hasSharedPool {
		t.addStep("narrow the pools that go on serving Services", withoutPods, func(ctx context.Context, w *world) error {
			return s.applyObjects(ctx, w.sharedPoolsToNarrow())
		})
	}
	t.addEndStep()
	return plan
}

// rangesToReturn returns the ranges with a pool that a rollback deletes, or leaves to its Services.
func (w *world) rangesToReturn() []*addrRange {
	return filter(w.ranges, func(r *addrRange) bool { return r.pool != nil && !r.isFinished() })
}

// objectsToDelete names the pools and the reservations that a rollback deletes.
func (w *world) objectsToDelete() (pools, reservations []string) {
	for _, r := range filter(w.ranges, func(r *addrRange) bool { return !r.isFinished() }) {
		names := []string{r.ownName()}
		if !r.isShared() { // A range copy outlasts a pool that has lost its ranges.
			names = append(names, pool.RangeCopyName(r.poolName()))
		}
		if r.pool != nil && !r.isShared() {
			pools = append(pools, r.poolName())
		}
		reservations = append(reservations, filter(names, func(name string) bool { return w.reservedCIDRs(name) != nil })...)
	}
	return pools, reservations
}

// poolsToDisable returns a copy of each pool of a rollback that may still serve pods, closed to them.
func (w *world) poolsToDisable() (objects []v1alpha1.Object) {
	hasNeedlessGateway := func(r *addrRange) bool { return r.isShared() && r.pool.HasGateway() }
	for _, r := range filter(w.rangesToReturn(), func(r *addrRange) bool { return r.isEnabled() || hasNeedlessGateway(r) }) {
		closed := r.wantedPool(asDisabled)
		if r.isShared() { // It cannot lose its gateway later, when it is narrowed.
			closed.Spec.CIDR, closed.Spec.Gateway = r.pool.Spec.CIDR, pool.Gateway{}
		}
		objects = append(objects, v1alpha1.FromPool(closed))
	}
	return objects
}

// definitionsWithSavedConfig returns the NetworkAttachmentDefinitions with a saved configuration.
func (w *world) definitionsWithSavedConfig() []*unstructured.Unstructured {
	return filter(w.definitions, func(o *unstructured.Unstructured) bool {
		_, ok := o.GetAnnotations()[configKey]
		return ok
	})
}

// withoutSavedConfig returns copies of the definitions that have a saved configuration, without that
// annotation. config chooses their new spec.config.
func (w *world) withoutSavedConfig(config func(now, original string) string) (objects []*unstructured.Unstructured) {
	for _, o := range w.definitionsWithSavedConfig() {
		o = o.DeepCopy()
		_ = unstructured.SetNestedField(o.Object, config(configOf(o), o.GetAnnotations()[configKey]), "spec", "config") // spec is an object, or missing
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", configKey)
		objects = append(objects, o)
	}
	return objects
}

// reviewRollback adds the obstacles to a rollback: objects that cannot be read, allocations that whereabouts
// cannot record, and pools of Allod that would stay in a range that whereabouts serves again.
func (w *world) reviewRollback(plan *migrations.Plan) {
	plan.Obstacles = append(plan.Obstacles, w.damaged...)
	w.refuseUnreadable(plan)
	w.noteUnsaved(plan)
	_, obstacles := w.ipPoolsForRollback(func(space string) []snapshot.Block { return w.allod.In(space).Blocks })
	plan.Obstacles = append(plan.Obstacles, obstacles...)
	for _, r := range w.rangesToReturn() {
		r.refuseRangesOfOthers(plan)
	}
	for _, r := range filter(w.rangesInUse(), func(r *addrRange) bool { return r.hasIPPoolAt(closed, booked, returned) }) {
		for _, p := range w.foreignPools(r) {
			if !slices.ContainsFunc(w.rangesToReturn(), func(o *addrRange) bool { return o.poolName() == p.Name }) {
				plan.Refuse("IPPool "+p.Name+" of Allod", fmt.Sprintf("it overlaps %s, so Allod and whereabouts would both allocate its addresses", r.cidr),
					"narrow the pool, or move its owners to another pool and retire it (docs/pools.md)")
			}
		}
	}
}

// ipPoolsForRollback copies Allod's allocations from the blocks into the IPPools of whereabouts. It returns the
// IPPools that must be written, and an obstacle for each allocation that whereabouts cannot record. An IPPool at
// the stage booked loses its old entries, which are outdated. One at the stage returned keeps them, because an
// earlier attempt has written them and may have deleted their blocks.
func (w *world) ipPoolsForRollback(blocksIn func(space string) []snapshot.Block) (objects []*unstructured.Unstructured, obstacles []migrations.Obstacle) {
	ranges := filter(w.rangesToReturn(), (*addrRange).mayHaveServed)
	entries := map[*ipPool]map[netip.Addr]entry{}
	pools := w.ipPoolsAt(ranges, open, closed, booked, returned)
	for _, p := range pools {
		entries[p] = map[netip.Addr]entry{}
		for a, e := range p.entries {
			isOutdated := p.stage == booked && slices.ContainsFunc(ranges, func(r *addrRange) bool { return r.space == p.space && r.cidr.Contains(a) })
			if !isOutdated {
				entries[p][a] = e
			}
		}
	}
	for _, r := range ranges {
		for place := range allocationsIn(blocksIn(r.space), r.servedCIDR()) {
			o := place.Slot.Active
			targets := r.ipPoolsFor(place.Addr, o.Network)
			switch {
			case w.hasPodEnded(place.Slot): // the address becomes free
			case r.isShared() && place.Slot.Type == block.LoadBalancer:
			case place.Slot.Alternate.MigrationUID != "" && w.podOf(place.Slot.Alternate) != nil:
				obstacles = append(obstacles, migrations.Obstacle{
					Object: "address " + place.Addr.String(), What: fmt.Sprintf("%s is migrating with it, and whereabouts can record only one pod", place.Slot.Owner().String()),
					Action: "repeat the command when the VM has arrived",
				})
			case o.Pod == "":
				obstacles = append(obstacles, migrations.Obstacle{
					Object: "address " + place.Addr.String(), What: fmt.Sprintf("it belongs to %s, and whereabouts knows only pods", place.Slot.Owner().String()),
					Action: fmt.Sprintf(`start, restart or delete the owner, or use "%s release"`, w.program),
				})
			case len(targets) == 0:
				obstacles = append(obstacles, migrations.Obstacle{Object: "pod " + podNameOf(o), What: fmt.Sprintf("no IPPool of whereabouts can record its address %s", place.Addr), Action: "delete the pod"})
			default:
				for _, p := range targets {
					entries[p][place.Addr] = entry{ID: o.ContainerID, Pod: podNameOf(o), IfName: o.IfName}
				}
			}
		}
	}
	for _, p := range pools {
		if p.stage != returned || !maps.Equal(p.entries, entries[p]) {
			objects = append(objects, p.objectAt(returned, entries[p]))
		}
	}
	return objects, obstacles
}

// ipPoolsFor returns the IPPools that must record an address of the named network. If all networks of r use
// OverlappingRangeIPReservations, the network's own IPPools are enough, because the reservation keeps the
// others from the address. Otherwise every IPPool that can record the address must do so.
func (r *addrRange) ipPoolsFor(a netip.Addr, networkName string) []*ipPool {
	all := filter(r.ipPools, func(p *ipPool) bool { return p.keyOf(a) != "" })
	own := filter(all, func(p *ipPool) bool {
		return slices.ContainsFunc(p.users, func(n *network) bool { return n.config.name == networkName })
	})
	hasUncheckedNetwork := slices.ContainsFunc(r.networks, func(n *network) bool { return !n.checksOverlaps })
	if len(own) > 0 && !hasUncheckedNetwork {
		return own
	}
	return all
}

// handBack closes Allod: it copies the allocations into the closed IPPools, and deletes the blocks. The pools
// are disabled by now, but a request that has read them earlier may still be under way. Two things stop it:
//
//   - A request that acquires a block has created a pending affinity before it read the pool, and needs that
//     same object to go on. So the pending affinities are deleted first. The block of a confirmed one exists.
//   - A request that writes a block makes the deletion of that block fail, and the step begins again.
//
// A shared pool loses its blocks too, because nothing else stops such a request. Services keep their addresses by
// their status, from which the collector records them again.
//
// No address is released, because such a request could get the address while its pod runs (INV-1).
func (s *Source) handBack(ctx context.Context, w *world) error {
	ranges := w.rangesToReturn()
	if i := slices.IndexFunc(ranges, (*addrRange).isEnabled); i >= 0 {
		return fmt.Errorf("the pool %s was enabled meanwhile", ranges[i].poolName())
	}
	affinities, err := s.listRecords(ctx, v1alpha1.KindAffinity, w)
	if err != nil {
		return err
	}
	if err := s.deleteRecords(ctx, v1alpha1.KindAffinity, filter(affinities, isUnconfirmed)); err != nil {
		return err
	}
	objects, err := s.listRecords(ctx, v1alpha1.KindBlock, w)
	if err != nil {
		return err
	}
	blocks, err := blocksBySpace(objects)
	if err != nil {
		return err
	}
	if err := s.readPods(ctx, &w.migrationFacts); err != nil {
		return err
	}
	changed, obstacles := w.ipPoolsForRollback(func(space string) []snapshot.Block { return blocks[space] })
	if err := obstaclesError(slices.Concat(w.damaged, obstacles)); err != nil {
		return err
	}
	if err := s.writeObjects(ctx, ipPoolResource, changed); err != nil {
		return err
	}
	// The pools are marked before their blocks are deleted. A node agent takes a missing block for the loss of
	// a restored store, and would record its pods again in a pool that is only disabled.
	for _, r := range filter(ranges, func(r *addrRange) bool { return !r.isShared() }) {
		if err := s.store.MarkDeleted(ctx, r.poolName()); err != nil {
			return err
		}
	}
	if err := s.deleteRecords(ctx, v1alpha1.KindBlock, objects); err != nil {
		return err
	}
	return s.deleteRecords(ctx, v1alpha1.KindAffinity, slices.DeleteFunc(affinities, isUnconfirmed))
}

func (s *Source) deletePools(ctx context.Context, w *world) error {
	pools, reservations := w.objectsToDelete()
	return s.store.Delete(ctx, pools, reservations)
}

func isUnconfirmed(affinity *unstructured.Unstructured) bool {
	state, _, _ := unstructured.NestedString(affinity.Object, "spec", "state")
	return state != string(datastore.Confirmed)
}

// resourceOf returns the resource that has the blocks or affinities of an address space. kind is that of the default
// space.
func resourceOf(kind, space string) schema.GroupVersionResource {
	if space != "" {
		kind = v1alpha1.KindInSpace(kind)
	}
	return v1alpha1.Resource(kind)
}

func spaceOfRecord(o *unstructured.Unstructured) string {
	return o.GetLabels()[v1alpha1.LabelAddressSpace]
}

// listRecords returns the blocks or affinities that a rollback deletes.
func (s *Source) listRecords(ctx context.Context, kind string, w *world) (records []*unstructured.Unstructured, err error) {
	ranges := w.rangesToReturn()
	isListed := map[schema.GroupVersionResource]bool{}
	for _, r := range ranges {
		resource := resourceOf(kind, r.space)
		if isListed[resource] {
			continue
		}
		isListed[resource] = true
		objects, err := s.list(ctx, resource)
		if err != nil {
			return nil, err
		}
		records = append(records, objects...)
	}
	return filter(records, func(o *unstructured.Unstructured) bool {
		text, _, _ := unstructured.NestedString(o.Object, "spec", "cidr")
		cidr, _ := netip.ParsePrefix(text)
		return slices.ContainsFunc(ranges, func(r *addrRange) bool {
			return r.space == spaceOfRecord(o) && r.servedCIDR().Overlaps(cidr) && !w.isLeftToServices(r, cidr)
		})
	}), nil
}

// deleteRecords deletes blocks or affinities of any address space by compare-and-swap.
func (s *Source) deleteRecords(ctx context.Context, kind string, records []*unstructured.Unstructured) error {
	byResource := map[schema.GroupVersionResource][]*unstructured.Unstructured{}
	for _, o := range records {
		resource := resourceOf(kind, spaceOfRecord(o))
		byResource[resource] = append(byResource[resource], o)
	}
	for resource, objects := range byResource {
		if err := s.deleteObjects(ctx, resource, objects); err != nil {
			return err
		}
	}
	return nil
}

func blocksBySpace(objects []*unstructured.Unstructured) (map[string][]snapshot.Block, error) {
	blocks := map[string][]snapshot.Block{}
	for _, o := range objects {
		b, err := parseBlock(o)
		if err != nil {
			return nil, fmt.Errorf("read block %s: %w", o.GetName(), err)
		}
		blocks[spaceOfRecord(o)] = append(blocks[spaceOfRecord(o)], b)
	}
	return blocks, nil
}

func parseBlock(o *unstructured.Unstructured) (snapshot.Block, error) {
	text, err := o.MarshalJSON()
	if err != nil {
		return snapshot.Block{}, err
	}
	var typed v1alpha1.IPAMBlock
	if err := json.Unmarshal(text, &typed); err != nil {
		return snapshot.Block{}, err
	}
	b, err := typed.Block()
	return snapshot.Block{Block: b}, err
}

func (s *Source) reopenIPPools(ctx context.Context, w *world) error {
	for _, r := range w.rangesToReturn() {
		if !r.isShared() || r.isEnabled() {
			return fmt.Errorf("the pool %s may still serve pods", r.poolName())
		}
	}
	if late, _ := w.ipPoolsForRollback(func(space string) []snapshot.Block { return w.allod.In(space).Blocks }); len(late) > 0 {
		return fmt.Errorf("a pod has got an address from Allod after its allocations were written into IPPool %s; repeat the command", late[0].GetName())
	}
	pools, stale, missing := w.objectsForReopening()
	if err := s.deleteObjects(ctx, overlapResource, stale); err != nil {
		return err
	}
	if err := s.writeObjects(ctx, overlapResource, missing); err != nil {
		return err
	}
	return s.writeObjects(ctx, ipPoolResource, pools)
}

// objectsForReopening returns the closed IPPools as open ones. The entries of ended pods are left out, because
// whereabouts has ignored their DELs, but those of claims stay. It also returns the OverlappingRangeIPReservations
// that must be deleted (stale) and created (missing) to match the remaining entries.
func (w *world) objectsForReopening() (pools, stale, missing []*unstructured.Unstructured) {
	want := map[ref]entry{} // the reservations that must exist; those that do are removed below
	for _, p := range filter(w.ipPools, (*ipPool).canReopen) {
		entries := maps.Clone(p.entries)
		maps.DeleteFunc(entries, func(_ netip.Addr, e entry) bool {
			isPodGone := e.Pod != "" && w.pods[e.Pod] == nil
			return isPodGone && e.Claim == "" && w.findNotReadyNode("") == "" // a node that is not Ready may still run the pod
		})
		pools = append(pools, p.objectAt(open, entries))
		for _, n := range filter(p.users, func(n *network) bool { return n.checksOverlaps }) {
			for a, e := range entries {
				want[ref{p.namespace, objectName(n.scope, "", a.String())}] = e
			}
		}
	}
	for _, r := range filter(w.rangesInUse(), func(r *addrRange) bool { return r.hasIPPoolAt(closed, booked, returned) }) {
		for _, g := range w.overlapReservationsIn(r) {
			e, wanted := want[refOf(g.object)]
			// An IPPool that is open already may have made the reservation after the IPPools were read.
			inOpen := slices.ContainsFunc(r.ipPools, func(p *ipPool) bool { return p.stage == open && p.cidr.Contains(g.addr) })
			switch {
			case wanted && e.Pod == g.Pod:
				delete(want, refOf(g.object))
			case wanted: // it names another pod
				stale = append(stale, g.object)
			case !inOpen && !w.isShownBy(g.Pod, g.addr):
				stale = append(stale, g.object)
			}
		}
	}
	byName := func(a, b ref) int {
		return slices.Compare([]string{a.namespace, a.name}, []string{b.namespace, b.name})
	}
	for _, r := range slices.SortedFunc(maps.Keys(want), byName) {
		o := newObject(overlapResource, "OverlappingRangeIPReservation", r)
		spec := want[r].toMap()
		delete(spec, "id")
		o.Object["spec"] = spec
		missing = append(missing, o)
	}
	return pools, stale, missing
}
