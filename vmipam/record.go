// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// record has everything that was read about one VM on one network.
type record struct {
	vm     block.Owner
	intent intent         // of the handle that the VM has, or is to get
	slots  []ipam.Located // read after the intent; some may belong to others
}

// readRecord reads both possible intents of a VM (see Handles), the addresses that they list, and the addresses in
// the argument also. It then chooses the intent that the VM has, or is to get.
func (c *Client) readRecord(ctx context.Context, vm block.Owner, also []netip.Addr) (rec record, err error) {
	var intents [2]intent
	for i, h := range Handles(vm) {
		if intents[i], err = c.readIntent(ctx, h); err != nil {
			return rec, err
		}
	}
	plain, withUID := intents[0], intents[1]
	rec = record{vm: vm, intent: plain}
	if rec.slots, err = c.ipam.Locate(ctx, slices.Concat(plain.Value.Addrs, withUID.Value.Addrs, also)...); err != nil {
		return rec, err
	}
	for _, s := range rec.slots {
		if s.Unknown() && (plain.isListing(s) || withUID.isListing(s)) {
			return rec, problem.Errorf(`the record of its address %s cannot be read; see "%s"`, s.Addr, problem.OwnCommand("check"))
		}
	}
	// The VM stays with the handle that it has. A VM without one gets the plain handle, unless that is taken.
	isPlainTaken := plain.Value.Releasing || slices.ContainsFunc(rec.slots, plain.isListing)
	if rec.isVMListedIn(withUID) || (isPlainTaken && !rec.isVMListedIn(plain)) {
		rec.intent = withUID
	}
	return rec, nil
}

// isVMListedIn reports whether an intent lists an address of the VM.
func (r record) isVMListedIn(in intent) bool {
	return slices.ContainsFunc(r.slots, func(s ipam.Located) bool { return in.isListing(s) && isSameVM(s.Active, r.vm) })
}

// withVM returns o as a pod of the VM that vm names, unless o names a VM already.
func withVM(o, vm block.Owner) block.Owner {
	if o.VMUID == "" {
		o.VM, o.VMUID, o.VMIUID = vm.VM, vm.VMUID, vm.VMIUID
		o.IfName = interfaceOf(o)
	}
	return o
}

// writeRecord makes slots addresses of the VM, with the owners that next returns, and updates the sequences
// in slots. It returns ipam.ErrStale if a slot or the intent has changed since it was read.
//
// The intent and the blocks are different objects, so no single write changes both. This order makes sure
// that the intent lists every address of the VM, and that the next call completes what a crash leaves:
//
//  1. An address of a pod names the VM. From then on nobody drops it from an intent.
//  2. The intent lists the address.
//  3. The address gets the type and the handle of the VM.
func (c *Client) writeRecord(ctx context.Context, rec record, slots []ipam.Located, next func(block.Slot) owners) error {
	setOwner := func(s *ipam.Located, u block.OwnerUpdate) error {
		got, err := c.ipam.SetOwner(ctx, s.Addr, u, block.OwnerPrecondition{Seq: s.Seq, Handle: s.Handle})
		s.Seq = got.Seq
		return err
	}

	// Step 1.
	for i, s := range slots {
		if s.Active.VMUID != "" {
			continue
		}
		slots[i].Active = withVM(s.Active, rec.vm)
		if err := setOwner(&slots[i], block.OwnerUpdate{Active: &slots[i].Active}); err != nil {
			return err
		}
	}

	// Step 2. The intent is written even if it lists a new address already. That entry may be left over from
	// a failed ADD, and the collector may be about to drop it.
	in := rec.intent
	isNew := func(s ipam.Located) bool { return s.Handle != in.Key || !in.isListing(s) }
	if in.Value.Releasing || slices.ContainsFunc(slots, isNew) {
		listed := append(filter(rec.slots, in.isListing), slots...)
		if err := c.writeIntent(ctx, in, datastore.Handle{Addrs: addrsOf(listed)}); err != nil {
			return err
		}
	}

	// Step 3.
	for i, s := range slots {
		o := next(s.Slot)
		if o == ownersOf(s.Slot) && s.Handle == in.Key {
			continue
		}
		u := block.OwnerUpdate{Type: new(block.VM), Handle: &in.Key, Active: &o.active, Alternate: &o.alternate}
		if err := setOwner(&slots[i], u); err != nil {
			return err
		}
	}

	// Step 1 does not protect an address that had an earlier handle of the VM, so the collector may have
	// dropped it from the intent between steps 2 and 3.
	hadOtherHandle := func(s ipam.Located) bool { return s.Type == block.VM && s.Handle != in.Key }
	if slices.ContainsFunc(slots, hadOtherHandle) {
		return c.listAgain(ctx, in.Key, addrsOf(slots))
	}
	return nil
}
