// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
)

// isLossSuspicious reports whether the deletion or replacement of this block would suggest a restored
// store. It would not if another process of the node may have released the block, unless a restore is
// suspected already.
func (m cachedBlock) isLossSuspicious() bool { return !m.shared || m.maybeRestored }

// hasLostRecords compares a cached block (was) with its new state (e). It reports whether the store
// seems to have lost allocations of the node.
func (t *blocks) hasLostRecords(was cachedBlock, e blockEntry) bool {
	isSameObject := was.entry.UID == e.UID
	hasOlderSequence := isSameObject && e.Value.Seq < was.entry.Value.Seq
	switch {
	case !t.hasAllocation(was.entry):
		return false // The node had nothing to lose.
	case isOlder(e.Rev, was.entry.Rev), hasOlderSequence:
		return true
	case !isSameObject && was.isLossSuspicious():
		return true
	}
	return was.maybeRestored && t.hasLostAllocation(e.Value, was.entry.Value)
}

// addDeleted caches that a block does not exist, or that the node no longer uses it. It does nothing if
// the block was cached after the clock value began. If allocations of the node have disappeared with the
// block, and that suggests a restored store, it calls Options.Forgot.
func (t *blocks) addDeleted(cidr netip.Prefix, began uint64) {
	defer t.changed()
	t.mu.Lock()
	known, ok := t.cached[cidr]
	if !ok || known.at > began {
		t.mu.Unlock()
		return
	}
	t.clock++
	t.cached[cidr] = cachedBlock{at: t.clock, unused: true}
	t.mu.Unlock()
	if t.hasAllocation(known.entry) && known.isLossSuspicious() {
		t.forgot(known.entry)
	}
}

// hasLostAllocation reports whether b lacks an allocation that the node had in was. A released
// address does not count: it cools with the sequence of its allocation. After the cooldown a
// released address does look lost. That is harmless: the receiver of Options.Forgot compares
// the block with the addresses in use.
func (t *blocks) hasLostAllocation(b, was block.Block) bool {
	for addr, had := range was.All() {
		if !t.isOwn(had) {
			continue
		}
		now, _ := b.Slot(addr)
		isKept := now.State == block.Allocated && now.Handle == had.Handle
		if had.Outlives() { // all pods of such an address have one handle
			isKept = isKept && now.Active == had.Active && now.Alternate == had.Alternate
		}
		isReleased := now.State == block.Cooling && now.Seq == had.Seq
		if !isKept && !isReleased {
			return true
		}
	}
	return false
}

// hasAllocation reports whether the node has an allocation in e.
func (t *blocks) hasAllocation(e blockEntry) bool {
	for _, s := range e.Value.All() {
		if t.isOwn(s) {
			return true
		}
	}
	return false
}

// isOwn reports whether s is allocated, with a sandbox on this node.
func (t *blocks) isOwn(s block.Slot) bool {
	return s.State == block.Allocated && (s.Active.Node == t.node || s.Alternate.Node == t.node)
}
