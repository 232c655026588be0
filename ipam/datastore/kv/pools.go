// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// poolSet has every pool as a transaction sees it.
type poolSet struct {
	objects map[string]*record.Pool
	pools   []pool.Pool // by name
}

func loadPools(tx Tx) (poolSet, error) {
	s := poolSet{objects: map[string]*record.Pool{}}
	for name, raw := range tx.All(Pools) {
		o, p, err := record.DecodePool(raw)
		if err != nil {
			return poolSet{}, fmt.Errorf("%s %s: stored object: %w", record.KindPool, name, err)
		}
		s.objects[name] = o
		s.pools = append(s.pools, p)
	}
	return s, nil
}

// beforePoolWrite is kind.beforeWrite for pools. It refuses the deletion of a pool that is in use, and what activation
// would hold back on a cluster: a gateway that is allocated, and an edit with an obstacle. It raises the generation if the
// spec has changed. The stored status and finalizers stay until activation runs.
func (e *engine) beforePoolWrite(tx Tx, o record.Object, old, changed *pool.Pool) error {
	tx = inSpace(tx, cmp.Or(old, changed).Spec.AddressSpace)
	if changed == nil {
		return e.checkPoolUnused(tx, *old)
	}
	toStore := o.(*record.Pool) // poolKind encoded the object
	toStore.Finalizers, toStore.Status = nil, record.PoolStatus{}
	if old == nil || old.Spec.Gateway != changed.Spec.Gateway {
		if err := checkGatewayFree(tx, *changed); err != nil {
			return err
		}
	}
	if old == nil {
		return nil
	}
	if err := changed.ValidateChange(*old); err != nil {
		return err
	}
	raw, _ := tx.Get(Pools, old.Name)
	stored, _, err := record.DecodePool(raw)
	if err != nil {
		return err
	}
	toStore.Finalizers, toStore.Status = stored.Finalizers, stored.Status
	if activation.IsEdit(old.Spec, changed.Spec) {
		edited := *old
		edited.Edit = &pool.Edit{Spec: changed.Spec}
		if err := prepareEdit(tx, edited); err != nil {
			return err
		}
		accepted := record.FromPool(edited.AcceptEdit()).Status
		toStore.Status.FormerCIDRs, toStore.Status.FormerCIDRsWithoutPods = accepted.FormerCIDRs, accepted.FormerCIDRsWithoutPods
	}
	if !reflect.DeepEqual(old.Spec, changed.Spec) {
		toStore.Generation = stored.Generation + 1
	}
	return nil
}

// checkPoolUnused returns ErrPoolInUse while a block or an affinity, even a pending one, belongs
// to this pool.
func (e *engine) checkPoolUnused(tx Tx, p pool.Pool) error {
	if err := p.CheckFeatures(); err != nil { // it may have records that this version cannot see
		return err
	}
	if cidrs, err := listCIDRs(tx); err != nil || !slices.ContainsFunc(cidrs, p.Spec.CIDR.Overlaps) {
		return err
	}
	s, err := loadPools(tx)
	if err != nil {
		return err
	}
	var blocks, affinities int
	var first string // the first object that was found, for the message
	for name, raw := range tx.All(Blocks) {
		b, err := decodeBlock(name, raw)
		if err != nil {
			return err
		}
		if s.poolOf(b.Pool, b.CIDR).Name == p.Name {
			blocks++
			first = cmp.Or(first, record.KindBlock+" "+name)
		}
	}
	for name, raw := range tx.All(Affinities) {
		k, a, _, err := affinityKind(e).Decode(raw)
		if err != nil {
			return err
		}
		if s.poolOf(a.Pool, k.CIDR).Name == p.Name {
			affinities++
			first = cmp.Or(first, record.KindAffinity+" "+name)
		}
	}
	if first == "" {
		return nil
	}
	return fmt.Errorf("%w: %d blocks and %d claims, the first is %s; set spec.disabled, wait until they are released, then delete",
		ErrPoolInUse, blocks, affinities, first)
}

// poolOf returns the pool that a block or an affinity belongs to ([pool.OfBlock]), or the zero Pool.
func (s poolSet) poolOf(name string, cidr netip.Prefix) pool.Pool {
	if i := pool.OfBlock(s.pools, name, cidr); i >= 0 {
		return s.pools[i]
	}
	return pool.Pool{}
}

func isWithin(inner, outer netip.Prefix) bool {
	return inner.Bits() >= outer.Bits() && outer.Contains(inner.Addr())
}

// afterPoolWrite runs activation over all pools. For a new pool or a changed gateway, CIDR or range it also
// computes the labels of the pool's blocks again. Inside a [Batch] it only notes this work for the end.
func (e *engine) afterPoolWrite(tx Tx, name string, old, changed *pool.Pool) error {
	space := cmp.Or(old, changed).Spec.AddressSpace
	tx = inSpace(tx, space)
	needsLabels := changed != nil && old == nil
	if changed != nil && old != nil {
		needsLabels = old.Spec.Gateway != changed.Spec.Gateway || !old.Spec.HasSameAddresses(changed.Spec)
	}
	var replaced []pool.Pool
	if old != nil {
		replaced = append(replaced, *old)
	}
	if e.batches != nil {
		b := e.batches.of(space)
		b.notePool(name, old == nil)
		b.replaced = append(b.replaced, replaced...)
		if needsLabels {
			b.relabel = append(b.relabel, changed.Spec.CIDR)
		}
		return nil
	}
	if err := deleteRangeCopies(tx, replaced); err != nil {
		return err
	}
	if err := e.activatePoolsAgain(tx, nil); err != nil {
		return err
	}
	if !needsLabels {
		return nil
	}
	return e.relabelBlocks(tx, func(cidr netip.Prefix) bool { return isWithin(cidr, changed.Spec.CIDR) }, changed.Name)
}

// deleteRangeCopies deletes the range copies that the pools supersede. After a change or a deletion it must get the
// pool as it was, or the copy of removed ranges would begin to apply.
func deleteRangeCopies(tx Tx, pools []pool.Pool) error {
	for _, p := range pools {
		name := pool.RangeCopyName(p.Name)
		raw, exists := tx.Get(Reservations, name)
		if !exists || decodeSpace(raw) != "" || !p.SupersedesRangeCopy() {
			continue
		}
		if err := tx.Delete(Reservations, name); err != nil {
			return err
		}
	}
	return nil
}

// activateAgainIfAffected runs activation if a new or deleted block or affinity can change a decision: a pool cannot
// be activated while blocks of another size are in its range.
func (e *engine) activateAgainIfAffected(tx Tx, cidr netip.Prefix) error {
	s, err := loadPools(tx)
	if err != nil {
		return err
	}
	for _, p := range s.pools {
		if p.Spec.BlockSize != cidr.Bits() && p.Spec.CIDR.Overlaps(cidr) {
			return e.activatePoolsAgain(tx, nil)
		}
	}
	return nil
}

// activatePoolsAgain decides the status of every pool and stores each changed status. Of pools that were
// created in the same second, those with a lower rank count as older.
func (e *engine) activatePoolsAgain(tx Tx, rank map[string]int) error {
	s, err := loadPools(tx)
	if err != nil {
		return err
	}
	if err := deleteRangeCopies(tx, s.pools); err != nil {
		return err
	}
	cidrs, err := listCIDRs(tx)
	if err != nil {
		return err
	}
	was := map[string]pool.Status{}
	for i, p := range s.pools {
		was[p.Name] = p.Status
		// Creation times have whole seconds, so a few nanoseconds only break ties. They are not stored.
		s.pools[i].Created = p.Created.Add(time.Duration(rank[p.Name]))
	}
	for _, p := range pool.DecideStatus(s.pools, cidrs) {
		if p.Status == was[p.Name] {
			continue
		}
		if err := putObject(tx, Pools, p.Name, e.applyActivation(s.objects[p.Name], p)); err != nil {
			return err
		}
	}
	return nil
}

// listCIDRs returns each CIDR that has a block or an affinity.
func listCIDRs(tx Tx) ([]netip.Prefix, error) {
	var cidrs []netip.Prefix
	for _, table := range []string{Blocks, Affinities} {
		for name, raw := range tx.All(table) {
			c, err := decodeCIDR(raw)
			if err != nil {
				return nil, fmt.Errorf("%s %s: stored object: %w", table, name, err)
			}
			cidrs = append(cidrs, c)
		}
	}
	slices.SortFunc(cidrs, netip.Prefix.Compare)
	return slices.Compact(cidrs), nil
}

// applyActivation writes the finalizer and the condition for the status of p into o, and returns o.
// The time of a condition changes only with its status.
func (e *engine) applyActivation(o *record.Pool, p pool.Pool) *record.Pool {
	wanted := record.FromPool(p)
	o.Finalizers = slices.DeleteFunc(slices.Clone(o.Finalizers), record.IsPoolFinalizer)
	o.Finalizers = append(o.Finalizers, wanted.Finalizers...)
	for _, c := range wanted.Status.Conditions {
		c.LastTransitionTime = record.Moment{Time: e.now()}
		i := slices.IndexFunc(o.Status.Conditions, func(have record.Condition) bool { return have.Type == c.Type })
		if i < 0 {
			o.Status.Conditions = append(o.Status.Conditions, c)
			continue
		}
		if was := o.Status.Conditions[i]; was.Status == c.Status {
			c.LastTransitionTime = was.LastTransitionTime
		}
		o.Status.Conditions[i] = c
	}
	return o
}

// anyPool is the value for onlyPool of relabelBlocks that skips no pool.
const anyPool = ""

// relabelBlocks computes the labels of the blocks whose CIDR isAffected selects, and writes the blocks
// whose labels have changed (INV-13, INV-16). If onlyPool is set, the blocks of other pools are skipped.
// A block of a newer format is left to the version that wrote it.
func (e *engine) relabelBlocks(tx Tx, isAffected func(netip.Prefix) bool, onlyPool string) error {
	blocks, err := loadBlocksWhere(tx, isAffected)
	if err != nil {
		return err
	}
	if len(blocks) == 0 {
		return nil // Most changes affect no block, and then pools and reservations need not be read.
	}
	pools, err := loadPools(tx)
	if err != nil {
		return err
	}
	reservations, err := loadReservations(tx)
	if err != nil {
		return err
	}
	reserved := pool.IndexReservations(reservations)
	for _, b := range blocks {
		p := pools.poolOf(b.Pool, b.CIDR)
		isOfOtherPool := onlyPool != anyPool && p.Name != onlyPool
		if p.Name == "" || isOfOtherPool || b.Writable() != nil {
			continue
		}
		unassignable := pool.NewUnassignable(p, reserved.Narrow(b.CIDR))
		relabelled := b.Relabel(p.Name, func(a netip.Addr) bool { return !unassignable.Contains(a) })
		if relabelled.Pool == b.Pool && relabelled.Space == b.Space {
			continue
		}
		if err := rewriteBlock(tx, relabelled); err != nil {
			return err
		}
	}
	return nil
}

// checkAndLabelBlock checks block b against the pools and reservations of this transaction, because its
// writer may have read older ones. It returns ErrConflict if b newly allocates an address that has
// become the gateway. Otherwise it corrects the labels of o, the stored form of b. old is nil for a new
// block.
func (e *engine) checkAndLabelBlock(tx Tx, o record.Object, old *block.Block, b block.Block) error {
	pools, err := loadPools(tx)
	if err != nil {
		return err
	}
	p := pools.poolOf(b.Pool, b.CIDR)
	if p.Name == "" {
		return nil
	}
	gateway := p.GatewayOf(b.CIDR)
	if isAllocated(&b, gateway) && !isAllocated(old, gateway) {
		return fmt.Errorf("%s is the gateway of pool %s by now: %w", gateway, p.Name, datastore.ErrConflict)
	}
	reservations, err := loadReservations(tx)
	if err != nil {
		return err
	}
	unassignable := pool.NewUnassignable(p, reservations)
	relabelled := b.Relabel(p.Name, func(a netip.Addr) bool { return !unassignable.Contains(a) })
	m := o.Metadata()
	m.Labels = record.Adopt(record.FromBlock(relabelled).Labels, m.Labels)
	return nil
}

// isAllocated reports whether a is allocated in b. b may be nil, and a may be the zero Addr.
func isAllocated(b *block.Block, a netip.Addr) bool {
	if b == nil || !a.IsValid() {
		return false
	}
	s, ok := b.Slot(a)
	return ok && s.State == block.Allocated
}

// loadBlocksWhere returns the blocks that where selects by CIDR.
func loadBlocksWhere(tx Tx, where func(netip.Prefix) bool) ([]block.Block, error) {
	var out []block.Block
	for name, raw := range tx.All(Blocks) {
		cidr, err := decodeCIDR(raw)
		if err != nil {
			return nil, fmt.Errorf("%s %s: stored object: %w", record.KindBlock, name, err)
		}
		if !where(cidr) {
			continue
		}
		b, err := decodeBlock(name, raw)
		if err != nil {
			return nil, err
		}
		out = append(out, b)
	}
	return out, nil
}

func unmarshalBlock(name string, raw []byte) (*record.Block, error) {
	var o record.Block
	if err := json.Unmarshal(raw, &o); err != nil {
		return nil, fmt.Errorf("%s %s: stored object: %w", record.KindBlock, name, err)
	}
	return &o, nil
}

func decodeBlock(name string, raw []byte) (block.Block, error) {
	o, err := unmarshalBlock(name, raw)
	if err != nil {
		return block.Block{}, err
	}
	return o.Block()
}

// rewriteBlock replaces a stored block by b, and keeps its identity and the metadata of other writers.
func rewriteBlock(tx Tx, b block.Block) error {
	o := record.FromBlock(b)
	raw, _ := tx.Get(Blocks, o.Name)
	was, err := unmarshalBlock(o.Name, raw)
	if err != nil {
		return err
	}
	inheritMetadata(o, was)
	return putObject(tx, Blocks, o.Name, o)
}

func loadReservations(tx Tx) ([]pool.Reservation, error) {
	var rs []pool.Reservation
	for name, raw := range tx.All(Reservations) {
		_, r, err := decodeReservation(raw)
		if err != nil {
			return nil, fmt.Errorf("%s %s: stored object: %w", record.KindReservation, name, err)
		}
		rs = append(rs, r)
	}
	return rs, nil
}
