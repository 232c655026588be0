// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// State is the collector's copy of a store, kept up to date by watches. Each pass derives all its
// views from the copy and drops them at the end, so no view can be outdated (case E9). Between two
// passes only the times are kept at which an owner was first seen gone, or a block first seen
// unused.
//
// Make a State with [NewState]. It belongs to one goroutine.
type State struct {
	blocks       storewatch.Map[netip.Prefix, *blockRecord]
	affinities   storewatch.Map[datastore.AffinityKey, datastore.Affinity]
	pools        storewatch.Map[string, pool.Pool]
	reservations storewatch.Map[string, pool.Reservation]
	config       storewatch.Map[string, datastore.Config]
	intents      storewatch.Map[block.HandleID, datastore.Handle]

	gone map[allocationID]absence
	idle map[idleID]time.Time
	// hasRunner says that a Runner carries out the Plans, and starts each grace period with a live read.
	hasRunner bool

	losses losses
	// plans is the number of Plans that were carried out.
	plans int
	// relabel are the ranges in which pods may get other addresses than before.
	relabel []netip.Prefix
	// labelsToCheck are the ranges in which that may have happened while no collector ran, or whose blocks may name a
	// deleted pool.
	labelsToCheck []netip.Prefix
	// ahead is the difference between the clock that stamps the store and the clock of this process.
	ahead time.Duration
	// poolChanged: an operator has changed a pool since the last pass and waits for the result, or a range copy
	// was written.
	poolChanged bool
	hints       activationHints
	usage       usageChanges
}

// allocationID identifies one allocation (INV-8). If the address is assigned again, or the block is
// created again, the identity is a new one.
type allocationID struct {
	block   string // UID
	seq     uint64
	ordinal uint8
	// part separates the grace periods in the allocation of a VM. It is the UID of a dead pod, or of
	// the instance that runs without the address.
	part string
}

// absence says since when an allocation has no owner, and how often its release has failed.
type absence struct {
	since      time.Time
	owner      owner.Presence // unchanged since then
	wasNodeOff bool           // the node was gone or out of service at the last pass
	awaitsRead bool           // no live read has confirmed the absence, so since moves on with each pass
	// unknown is the time since when nobody can tell whether the owner exists; zero if it is known.
	unknown time.Time
	tries   int
}

// idleID identifies an unused block, or an affinity or intent that disagrees with its block. After any
// change of the block or affinity the identity is a new one.
type idleID struct {
	block    string // UID; "" for an affinity without one
	seq      uint64
	affinity datastore.AffinityKey
	state    datastore.AffinityState
	intent   block.HandleID
}

// NewState returns an empty State.
func NewState() *State {
	return &State{gone: map[allocationID]absence{}, idle: map[idleID]time.Time{}, losses: losses{nodes: map[string]netip.Addr{}}}
}

type (
	blockEvent    = storewatch.Event[netip.Prefix, *blockRecord]
	affinityEvent = storewatch.Event[datastore.AffinityKey, datastore.Affinity]
	poolEvent     = storewatch.Event[string, pool.Pool]
)

// ApplyBlock applies a change from a watch. The zero Change says that the watch starts again: objects
// that it does not report before the change Synced are gone. The same holds for the other kinds.
func (s *State) ApplyBlock(c datastore.Change[netip.Prefix, block.Block]) {
	var r *blockRecord
	if c.Kind == datastore.Put {
		r = newBlockRecord(c.Entry)
	}
	s.blocks.Apply(c.Kind, c.Entry.Key, r, func(e blockEvent) {
		s.losses.noteBlock(e)
		s.usage.noteBlock(e.Key, e.Before, e.After)
		if e.After != nil {
			s.notePoolLabel(e.Key, e.After.pool)
		}
		if e.After == nil || len(e.After.held) == 0 {
			s.hints.noteUnused(e.Key)
		}
	})
}

// ApplyAffinity applies a change of an affinity.
func (s *State) ApplyAffinity(c datastore.Change[datastore.AffinityKey, datastore.Affinity]) {
	k := c.Entry.Key
	k.Owner = block.Affinity{Type: block.AffinityType(intern(string(k.Owner.Type))), Name: intern(k.Owner.Name)}
	a := c.Entry.Value
	a.Pool, a.State = intern(a.Pool), datastore.AffinityState(intern(string(a.State)))
	s.affinities.Apply(c.Kind, k, a, func(e affinityEvent) {
		s.losses.noteAffinity(e)
		if e.Kind == storewatch.Changed {
			s.notePoolLabel(e.Key.CIDR, e.After.Pool)
		}
		if e.Kind == storewatch.Deleted {
			s.hints.noteUnused(e.Key.CIDR)
		}
	})
}

// ApplyPool applies a change of a pool. It notes whether an operator has changed the pool, and whether the blocks in
// its range need new labels.
func (s *State) ApplyPool(c datastore.Change[string, pool.Pool]) {
	s.pools.Apply(c.Kind, c.Entry.Key, c.Entry.Value, s.notePool)
}

func (s *State) notePool(e poolEvent) {
	before, after := e.Before, e.After
	if e.Kind == storewatch.Deleted { // It may have been in the way of another pool or its edit.
		if before.Spec.CIDR.IsValid() {
			s.labelsToCheck = append(s.labelsToCheck, before.Spec.CIDR)
		}
		for _, p := range s.pools.Items {
			s.poolChanged = s.poolChanged || p.Footprint().Overlaps(before.Spec.CIDR)
		}
	}
	if e.Kind != storewatch.Changed {
		return
	}
	s.losses.notePool(before, after)
	hasNewSpec := before.Generation != after.Generation || editGeneration(before) != editGeneration(after)
	if hasNewSpec || before.UID != after.UID || before.Deleting != after.Deleting {
		s.poolChanged = true
	}
	// Activation records the active spec of a pool whose status lacks it.
	hasNewStatus := before.Status != after.Status || before.IsSpecRecorded
	lacksActiveSpec := after.Status.HasActiveSpec() && !after.IsSpecRecorded
	if hasNewStatus && lacksActiveSpec {
		s.hints.count++
	}
	// Reservations may have changed while no collector ran.
	if isFirstListed := before.UID == "" && !s.pools.IsSynced(); isFirstListed {
		s.labelsToCheck = append(s.labelsToCheck, after.Spec.CIDR)
		return
	}
	// The pools that replace a deleted pool may have its blocks now.
	wasJustDeleted := !before.Deleting && after.Deleting
	// An edit counts before it is accepted, because it withholds the broadcast address of a narrower CIDR.
	hasSameAddresses := before.Spec.HasSameAddresses(after.Spec) && before.Written().CIDR == after.Written().CIDR
	wasEdited := before.UID == after.UID && !hasSameAddresses
	hasOtherGateway := before.Spec.Gateway != after.Spec.Gateway || (before.UID == after.UID && before.Written().Gateway != after.Written().Gateway)
	if wasJustDeleted || before.Succeeds != after.Succeeds || wasEdited || hasOtherGateway {
		s.relabel = append(s.relabel, after.Spec.CIDR)
	}
}

// editGeneration returns the generation of the edit of p, or 0 if it has none.
func editGeneration(p pool.Pool) int64 {
	if p.Edit == nil {
		return 0
	}
	return p.Edit.Generation
}

// ApplyReservation applies a change of a reservation. It notes the ranges that were added or removed, because their
// blocks need new labels.
func (s *State) ApplyReservation(c datastore.Change[string, pool.Reservation]) {
	s.reservations.Apply(c.Kind, c.Entry.Key, c.Entry.Value, func(e storewatch.Event[string, pool.Reservation]) {
		if e.After.IsRangeCopy() {
			s.poolChanged = true
			s.hints.count++
		}
		switch before, after := e.Before.Prefixes(), e.After.Prefixes(); {
		case len(before) == 0 && !s.reservations.IsSynced():
			s.labelsToCheck = append(s.labelsToCheck, after...)
		default:
			s.relabel = slices.Concat(s.relabel, listMissing(before, after), listMissing(after, before))
		}
	})
}

// listMissing returns those of the CIDRs that others lacks.
func listMissing(cidrs, others []netip.Prefix) []netip.Prefix {
	isInOthers := make(map[netip.Prefix]bool, len(others))
	for _, cidr := range others {
		isInOthers[cidr] = true
	}
	return slices.DeleteFunc(slices.Clone(cidrs), func(cidr netip.Prefix) bool { return isInOthers[cidr] })
}

// ApplyConfig applies a change of the configuration.
func (s *State) ApplyConfig(c datastore.Change[string, datastore.Config]) {
	s.config.Apply(c.Kind, c.Entry.Key, c.Entry.Value, func(storewatch.Event[string, datastore.Config]) {})
}

// Synced returns nil when all kinds have been read (INV-14), and else an error that lists the
// missing ones.
func (s *State) Synced() error {
	var waits []string
	for _, k := range []struct {
		name string
		is   bool
	}{
		{"blocks", s.blocks.IsSynced()},
		{"affinities", s.affinities.IsSynced()},
		{"IP pools", s.pools.IsSynced()},
		{"IP reservations", s.reservations.IsSynced()},
		{"the configuration", s.config.IsSynced()},
	} {
		if !k.is {
			waits = append(waits, k.name)
		}
	}
	if len(waits) == 0 {
		return nil
	}
	return fmt.Errorf("%s not read yet", strings.Join(waits, ", "))
}

// Config returns the stored configuration, or the defaults if none is stored.
func (s *State) Config() datastore.Config {
	if c, ok := s.config.Items[datastore.DefaultConfig]; ok {
		return c
	}
	return datastore.ConfigDefaults()
}

// Released records the outcome of a leak in a Plan; err is nil if the release did not fail. A leak that could not be
// released goes behind the others in the next Plan (case D15). But if a live read found its node silent or its
// address in use, the grace period starts again.
func (s *State) Released(l Leak, err error) {
	k := l.identity()
	a, ok := s.gone[k]
	switch {
	case !ok:
	case err == nil, errors.Is(err, errSilent), errors.Is(err, errInUse):
		delete(s.gone, k)
	default:
		a.tries++
		a.awaitsRead = a.awaitsRead || (s.hasRunner && isOwned(err))
		s.gone[k] = a
	}
}

// Relabelled records that the blocks in these ranges, which a Plan has listed, have the right labels.
// Each entry of cidrs answers one request. A request for the same range that came after the Plan stays,
// because the labels may have been computed before its change.
func (s *State) Relabelled(cidrs []netip.Prefix) {
	for _, cidr := range cidrs {
		if i := slices.Index(s.relabel, cidr); i >= 0 {
			s.relabel = slices.Delete(s.relabel, i, i+1)
		}
	}
}

// Check returns an error if the State breaks a rule that passes rely on. Tests call it after every
// event.
func (s *State) Check() error {
	var errs []error
	for cidr, r := range s.blocks.Items {
		errs = append(errs, r.check(cidr))
	}
	for k, a := range s.gone {
		if a.since.IsZero() || k.block == "" {
			errs = append(errs, fmt.Errorf("allocation %v is gone since never", k))
		}
	}
	return errors.Join(errs...)
}
