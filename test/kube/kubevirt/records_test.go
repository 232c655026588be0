// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// records are the allocations and intents of the store.
type records struct {
	slots   map[string]map[netip.Addr]block.Slot // by namespace
	intents map[netip.Addr][]block.HandleID
}

func (c *cluster) readRecords(ctx context.Context) (records, error) {
	all := records{map[string]map[netip.Addr]block.Slot{}, map[netip.Addr][]block.HandleID{}}
	blocks, errBlocks := c.store.Blocks.List(ctx, datastore.Query{Strict: true})
	for _, b := range blocks {
		for a, s := range b.Value.All() {
			if s.State != block.Allocated {
				continue
			}
			if all.slots[s.Active.Namespace] == nil {
				all.slots[s.Active.Namespace] = map[netip.Addr]block.Slot{}
			}
			all.slots[s.Active.Namespace][a] = s
		}
	}
	handles, errHandles := c.store.Handles.List(ctx, datastore.Query{Strict: true})
	for _, h := range handles {
		for _, a := range h.Value.Addrs {
			all.intents[a] = append(all.intents[a], h.Key)
		}
	}
	return all, errors.Join(errBlocks, errHandles)
}

// expectsNoWrite reports whether the slot must be as it was at the last check.
func (r *replay) expectsNoWrite() bool {
	if r.done == 1 || r.collected {
		return true
	}
	before, now := r.Steps[r.done-2].want, r.step().want
	return before.Active == now.Active && before.Alternate == now.Alternate
}

// checkRecords compares the store with the expectation of the present step.
func (r *replay) checkRecords(all records) error {
	want, slots := r.step().want, all.slots[r.namespace]
	if len(slots) > len(r.addrs) || want.Allocation == none && len(slots) > 0 {
		return fmt.Errorf("the ADDs gave %v, but the store has %+v", r.addrs, slots)
	}
	for alias, a := range r.addrs {
		ends := alias == want.IP && want.Allocation == ending
		if err := all.checkAddress(r.namespace, a, ends && r.collected); err != nil {
			return err
		}
	}
	s, ok := slots[r.addrs[want.IP]]
	if active, alternate := r.aliasOf(s.Active), r.aliasOf(s.Alternate); active != want.Active || alternate != want.Alternate {
		return fmt.Errorf("%s has active %q and alternate %q, want %q and %q", r.addrs[want.IP], active, alternate, want.Active, want.Alternate)
	}
	if ok && r.expectsNoWrite() && s.Seq != r.seq {
		return fmt.Errorf("the owners of %s changed in between: sequence %d, was %d", r.addrs[want.IP], s.Seq, r.seq)
	}
	r.seq = s.Seq
	return nil
}

// checkAddress demands a slot of a VM and its entry in the intent, or neither.
func (all records) checkAddress(namespace string, a netip.Addr, free bool) error {
	switch s, ok := all.slots[namespace][a]; {
	case free && (ok || len(all.intents[a]) > 0):
		return fmt.Errorf("%s of a deleted VM has the slot %+v and the intents %q, which breaks INV-3", a, s, all.intents[a])
	case !free && !ok:
		return fmt.Errorf("the VM has lost %s, which breaks INV-2", a)
	case !free && (s.Type != block.VM || !slices.Equal(all.intents[a], []block.HandleID{s.Handle})):
		return fmt.Errorf("%s has type %s and the intents %q, want type vm and the intent %q", a, s.Type, all.intents[a], s.Handle)
	}
	return nil
}

// aliasOf returns the pod with the owner's name, UID and node; "" for an owner without all three.
func (r *replay) aliasOf(o block.Owner) string {
	for alias, pod := range r.objects {
		if o.Pod == pod.GetName() && o.PodUID == string(pod.GetUID()) && o.Node == pod.node {
			return alias
		}
	}
	if o.Pod+o.PodUID+o.Node == "" {
		return ""
	}
	return fmt.Sprintf("%+v", o)
}
