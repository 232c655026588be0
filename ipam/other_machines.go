// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// OtherMachineLifetime is the time after which the record of another machine is released.
const OtherMachineLifetime = time.Hour

// A machine that has answered for proxyAddresses addresses of one family within proxyWindow counts as a proxy. If no
// further address is left to try, proxyLastAddresses are enough.
const (
	proxyAddresses     = 3
	proxyLastAddresses = 2
	proxyWindow        = time.Minute
)

// ErrProxyARP says that one machine answers for so many addresses that it probably answers for all.
var ErrProxyARP = errors.New("proxy ARP or proxy NDP")

// OtherMachineReport is the result of probing the addresses that one ADD has newly allocated.
type OtherMachineReport struct {
	Attachment block.Attachment
	Node       string
	// MACs has the MAC address that has answered for each address. It includes the earlier reports of the ADD.
	MACs map[netip.Addr]string
	// Unanswered are the ADD's other new addresses.
	Unanswered []netip.Addr
	// Exhausted is the family, if any, of which the ADD has found no further address.
	Exhausted pool.Family
}

// RecordOtherMachines changes the owner of each address that has answered a probe, from the attachment to the
// other machine. The next Attach then allocates other addresses. An address that the attachment does not have stays
// as it is, so the call may be repeated.
//
// A proxy would turn the whole pool into such records. So if one MAC address has answered for three addresses, or for
// the last two, RecordOtherMachines frees all its records and the report's addresses, and returns ErrProxyARP. It counts
// the recent records of other ADDs too, because many ADDs at once would fill the pool before any had seen three.
func (c *Client) RecordOtherMachines(ctx context.Context, r OtherMachineReport) error {
	for _, mac := range r.MACs {
		if err := records.ValidateOwnerNames(block.Owner{MAC: mac}, r.Node); err != nil {
			return err
		}
	}
	c.otherMachines.Lock()
	defer c.otherMachines.Unlock()
	v, err := c.store.ReadCachedView(ctx)
	if err != nil {
		return err
	}
	blocks, err := c.listBlocksOfReport(ctx, r)
	if err != nil {
		return err
	}
	proxy, answered := r.findProxy(blocks, c.store.Clock.Now())
	if proxy == "" {
		return c.changeEachBlock(ctx, v, blocks, func(b block.Block) (block.Block, bool) { return r.recordIn(b, c.store.Clock.Now()) })
	}
	err = c.freeAtOnce(ctx, v, blocks, func(addr netip.Addr, s block.Slot) bool {
		isOfReport := r.MACs[addr] != "" || slices.Contains(r.Unanswered, addr)
		return (s.IsForeign() && s.Active.MAC == proxy) || (isOfReport && s.Holds(r.Attachment))
	})
	return errors.Join(fmt.Errorf("%w, or one machine with many addresses: %s answers for all of %v; turn the proxy off "+
		"for this subnet, or exclude that machine's addresses with an IPReservation", ErrProxyARP, proxy, answered), err)
}

// listBlocksOfReport returns the blocks of the node, and the others that have another machine of r. A block from which the
// node has borrowed is not listed for it any more once the address is another machine's.
func (c *Client) listBlocksOfReport(ctx context.Context, r OtherMachineReport) ([]blockEntry, error) {
	blocks, err := c.store.ListHostBlocks(ctx, r.Node, records.FromStore)
	if err != nil {
		return nil, err
	}
	for addr := range r.MACs {
		if slices.ContainsFunc(blocks, func(e blockEntry) bool { return e.Key.Contains(addr) }) {
			continue
		}
		_, _, cidr, err := c.store.FindBlock(ctx, addr)
		if err != nil {
			return nil, fmt.Errorf("record the stranger at %s: %w", addr, err)
		}
		found, err := c.listExistingBlocks(ctx, []netip.Prefix{cidr})
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, found...)
	}
	return blocks, nil
}

// findProxy returns a MAC address of r that counts as a proxy, with the addresses for which it has answered, or "".
func (r OtherMachineReport) findProxy(blocks []blockEntry, now time.Time) (mac string, answered []netip.Addr) {
	recent := map[netip.Addr]string{}
	for _, e := range blocks {
		for addr, s := range e.Value.All() {
			if s.IsForeign() && now.Sub(s.Since).Abs() < proxyWindow {
				recent[addr] = s.Active.MAC
			}
		}
	}
	maps.Copy(recent, r.MACs)
	for _, reported := range slices.SortedFunc(maps.Keys(r.MACs), netip.Addr.Compare) {
		mac = r.MACs[reported]
		answered = slices.DeleteFunc(slices.SortedFunc(maps.Keys(recent), netip.Addr.Compare), func(addr netip.Addr) bool {
			return recent[addr] != mac || addr.Is4() != reported.Is4()
		})
		wereLast := pool.FamilyOf(reported) == r.Exhausted
		if len(answered) >= proxyAddresses || (wereLast && len(answered) >= proxyLastAddresses) {
			return mac, answered
		}
	}
	return "", nil
}

// recordIn gives those addresses of r that the attachment has in b to their other machines. The record names no Node,
// so no version routes the address, or compares it with the pods of a node.
func (r OtherMachineReport) recordIn(b block.Block, now time.Time) (next block.Block, changed bool) {
	for addr, mac := range r.MACs {
		if s, _ := b.Slot(addr); !s.Holds(r.Attachment) {
			continue
		}
		var err error
		b, _, err = b.SetOwner(addr, block.OwnerUpdate{
			Type: new(block.Foreign), Handle: new(block.HandleID("foreign." + addr.String())),
			Active: &block.Owner{Network: r.Attachment.Network, MAC: mac, SeenFrom: r.Node}, Alternate: &block.Owner{},
		}, block.OwnerPrecondition{}, now)
		changed = changed || err == nil
	}
	return b, changed
}

// freeAtOnce puts the matching addresses at the end of their blocks' queues, without a cooldown. It is for
// addresses that no pod has had since their last cooldown.
func (c *Client) freeAtOnce(ctx context.Context, v *records.View, blocks []blockEntry, match func(netip.Addr, block.Slot) bool) error {
	return c.changeEachBlock(ctx, v, blocks, func(b block.Block) (block.Block, bool) {
		now := c.store.Clock.Now()
		b, released := b.ReleaseWhere(match, now.Add(-v.Config.IPCooldown))
		b, _ = b.Collect(now, v.Config.IPCooldown)
		return b, len(released) > 0
	})
}

// changeEachBlock applies fn to those of the listed blocks that it changes, and stores them.
func (c *Client) changeEachBlock(ctx context.Context, v *records.View, blocks []blockEntry, fn func(block.Block) (next block.Block, changed bool)) error {
	var errs []error
	for _, listed := range blocks {
		if _, changed := fn(listed.Value); !changed {
			continue
		}
		_, err := c.store.ChangeBlock(ctx, listed.Key, &listed, func(e blockEntry) (block.Block, bool, error) {
			next, changed := fn(e.Value)
			if !changed {
				return e.Value, false, nil
			}
			if p, ok := v.PoolOf(next.Pool, next.CIDR); ok {
				next = v.WithLabels(next, p)
			}
			return next, true, e.Value.Writable()
		})
		if err != nil && !errors.Is(err, datastore.ErrNotFound) {
			errs = append(errs, fmt.Errorf("update the strangers in block %s: %w", listed.Key, err))
		}
	}
	return errors.Join(errs...)
}

// expireOtherMachines frees the old records of other machines on a sole host, which has no collector. A record from the
// future counts as old, because an early release only costs another probe.
func (c *Client) expireOtherMachines(ctx context.Context, h *home.Home) error {
	if !c.store.IsSoleHost {
		return nil
	}
	now := c.store.Clock.Now()
	isExpired := func(_ netip.Addr, s block.Slot) bool {
		return s.IsForeign() && (s.Since.After(now) || now.Sub(s.Since) >= OtherMachineLifetime)
	}
	var due []blockEntry
	for _, e := range h.Blocks {
		for addr, s := range e.Value.All() {
			if isExpired(addr, s) && e.Value.CanAllocate() == nil {
				due = append(due, e)
				break
			}
		}
	}
	if len(due) == 0 {
		return nil
	}
	if err := c.freeAtOnce(ctx, h.View, due, isExpired); err != nil {
		return err
	}
	return h.ReadBlocks(ctx, records.FromStore)
}
