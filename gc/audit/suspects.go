// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Suspects returns the allocations without an owner, as the collector's own State finds them
// (INV-13). The collector would release them after the grace period, except for those with the
// reason owner.SiblingIsInUse: another address of their handle is in use (INV-9).
func Suspects(s snapshot.Snapshot, f gc.OwnerLookup) []gc.Leak { return scanTwice(s, f).Suspects }

// scanTwice returns the view of a collector after all grace periods, if nothing changes until then.
func scanTwice(s snapshot.Snapshot, f gc.OwnerLookup) gc.Snapshot {
	cfg := s.Settings()
	cfg.LeakGracePeriod = graceOf(s)
	s.Blocks = findBlocksToJudge(s.Blocks, f)
	state := stateOf(s, cfg)
	// The collector releases an address when two passes, a grace period apart, find its owner gone.
	first := time.Unix(0, 0)
	state.Scan(f, first)
	_, second := state.Scan(f, first.Add(cfg.LeakGracePeriod+time.Hour)) // other grace periods and lifetimes are at most an hour
	return second
}

// findBlocksToJudge leaves out the blocks that cannot change the verdict on any suspect, because a State of all
// blocks takes as much memory as the snapshot. It keeps each block with an allocation that is not plainly in use, or
// that has the handle or the pod of such an allocation (INV-9).
func findBlocksToJudge(blocks []snapshot.Block, f gc.OwnerLookup) (kept []snapshot.Block) {
	handles, pods := map[block.HandleID]bool{}, map[string]bool{}
	for _, b := range blocks {
		for addr, slot := range b.All() {
			if slot.State == block.Allocated && !isPlainlyInUse(f, addr, slot) {
				handles[slot.Handle], pods[slot.Active.PodUID] = true, true
			}
		}
	}
	delete(pods, "")
	for _, b := range blocks {
		for _, slot := range b.All() {
			if slot.State == block.Allocated && (handles[slot.Handle] || pods[slot.Active.PodUID]) {
				kept = append(kept, b)
				break
			}
		}
	}
	return kept
}

// isPlainlyInUse reports whether an allocation is on a Ready node, and is that of its tunnel or of a running pod.
func isPlainlyInUse(f gc.OwnerLookup, addr netip.Addr, slot block.Slot) bool {
	if slot.Active.Node == "" || f.Node(slot.Active.Node) != owner.Present {
		return false
	}
	if owner.IsTunnel(slot.Type) {
		return true
	}
	isOfOrdinaryPod := slot.Type.EndsWithSandbox() && slot.Active.VM == "" && !slot.Unknown()
	return isOfOrdinaryPod && f.Owners(gc.HolderOf(addr, slot))[0] == owner.Present
}

// graceOf returns the grace period. If the collection is off, it returns the default: check
// reports leaked addresses all the same.
func graceOf(s snapshot.Snapshot) time.Duration {
	const most = 100 * 365 * 24 * time.Hour // more cannot be added to a time
	if grace := s.Settings().LeakGracePeriod; grace > 0 {
		return min(grace, most)
	}
	return datastore.ConfigDefaults().LeakGracePeriod
}

// stateOf returns the State of a collector that has just read s.
func stateOf(s snapshot.Snapshot, cfg datastore.Config) *gc.State {
	state := gc.NewState()
	applyPut(state.ApplyConfig, datastore.Entry[string, datastore.Config]{Key: datastore.DefaultConfig, Value: cfg})
	for _, p := range s.Pools {
		applyPut(state.ApplyPool, datastore.Entry[string, pool.Pool]{Key: p.Name, Value: p})
	}
	for _, r := range s.Reservations {
		applyPut(state.ApplyReservation, datastore.Entry[string, pool.Reservation]{Key: r.Name, Value: r})
	}
	for _, f := range s.Affinities {
		applyPut(state.ApplyAffinity, datastore.Entry[datastore.AffinityKey, datastore.Affinity]{Key: f.Key, Value: f.Affinity})
	}
	for _, b := range s.Blocks {
		applyPut(state.ApplyBlock, datastore.Entry[netip.Prefix, block.Block]{Key: b.CIDR, Value: b.Whole(), UID: b.UID})
	}
	applySynced(state.ApplyConfig)
	applySynced(state.ApplyPool)
	applySynced(state.ApplyReservation)
	applySynced(state.ApplyAffinity)
	applySynced(state.ApplyBlock)
	return state
}

func applyPut[K comparable, V any](apply func(datastore.Change[K, V]), e datastore.Entry[K, V]) {
	apply(datastore.Change[K, V]{Kind: datastore.Put, Entry: e})
}

// applySynced says that all objects of a kind have been applied.
func applySynced[K comparable, V any](apply func(datastore.Change[K, V])) {
	apply(datastore.Change[K, V]{Kind: datastore.Synced})
}
