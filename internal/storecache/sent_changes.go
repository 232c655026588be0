// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// sentChanges are the allocations that this node's writes to one revision of a block would release or
// change. Until a later revision is known, any of these writes may have been applied, or may still be.
type sentChanges struct {
	rev   datastore.Rev
	addrs map[netip.Addr]bool
}

// noteSent records which of the node's allocations the write of e would release or change, so that
// Untouched can leave them out.
func (t *blocks) noteSent(e blockEntry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	cached := t.cached[e.Key].entry
	if isOlder(e.Rev, cached.Rev) {
		return // the write will be a conflict
	}
	sent := t.sent[e.Key]
	if sent.addrs == nil || sent.rev != e.Rev {
		sent = sentChanges{rev: e.Rev, addrs: map[netip.Addr]bool{}}
		t.sent[e.Key] = sent
	}
	for addr, was := range cached.Value.All() {
		now, _ := e.Value.Slot(addr)
		isChanged := now.State != was.State || now.Seq != was.Seq
		if t.isOwn(was) && isChanged {
			sent.addrs[addr] = true
		}
	}
}

// Allocation is an address of the node, with its record.
type Allocation struct {
	Addr  netip.Addr
	Block netip.Prefix
	Slot  block.Slot
}

// Untouched returns the node's allocations as last seen, in no order, without those that the node may have
// released or changed since. It also leaves out blocks that another process is known to have written. It never
// asks the store, so the collector or an operator may have released any of them.
func (s *Store) Untouched() []Allocation {
	t := s.blocks
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []Allocation
	for cidr, m := range t.cached {
		if m.unused || m.shared || m.status == outdated {
			continue
		}
		sent := t.sent[cidr]
		mayBeApplied := !isOlder(sent.rev, m.entry.Rev)
		for addr, slot := range m.entry.Value.All() {
			touched := mayBeApplied && sent.addrs[addr]
			if t.isOwn(slot) && !touched {
				out = append(out, Allocation{Addr: addr, Block: cidr, Slot: slot})
			}
		}
	}
	return out
}
