// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

const (
	// maxSingleReads is the number of objects of one kind that a partial pass reads one by one. For more of
	// them it gives way to a full pass, whose lists need fewer calls.
	maxSingleReads = 16
	// maxWatchLag is how long the watch may take to deliver a Service whose status was written.
	maxWatchLag = 10 * time.Second
)

// errOutdated means that only a full pass can decide.
var errOutdated = errors.New("the mirror is outdated")

// planPartially decides about what has changed since the last pass. It reads nothing if there is nothing to
// write, and otherwise only what no precondition of a write covers.
func (c *Controller) planPartially(ctx context.Context) (plan.Plan, error) {
	if err := c.applyChanges(ctx); err != nil {
		return plan.Plan{}, err
	}
	if !time.Now().Before(c.nextFullPass()) {
		return plan.Plan{}, errOutdated
	}
	p := c.mirror.index.Decide(c.Clock.Now())
	if len(p.Steps) == 0 {
		return p, nil
	}
	if err := c.confirmSetup(ctx); err != nil {
		return plan.Plan{}, err
	}
	if err := c.confirmMoves(ctx, p.Steps); err != nil {
		return plan.Plan{}, err
	}
	return p, c.confirmReleases(ctx, p.Steps)
}

// nextFullPass returns when a full pass is due at the latest.
func (c *Controller) nextFullPass() time.Time {
	due := c.lastFullPass.Add(resync)
	if c.mirror.index == nil {
		return due
	}
	if since := c.mirror.index.AwaitsSince(); !since.IsZero() && since.Add(maxWatchLag).Before(due) {
		return since.Add(maxWatchLag)
	}
	return due
}

// applyChanges brings the mirror up to date with the watches.
func (c *Controller) applyChanges(ctx context.Context) error {
	x := c.mirror.index
	if x == nil {
		return errOutdated
	}
	inStore, inCluster := c.watch.takeChanges(), c.Client.TakeChanges()
	if inStore.isIncomplete || inCluster.IsIncomplete {
		return errOutdated
	}
	for uid, s := range inCluster.Services {
		if !x.PutService(uid, s) {
			return errOutdated
		}
	}
	if inCluster.NamespacesChanged {
		x.WakeWaiting()
	}

	// An event that contradicts the mirror is either older than it, or tells of another writer. Revisions have no
	// order, so only a read can tell.
	var blocks []netip.Prefix
	for cidr, e := range inStore.blocks {
		known := x.Block(cidr)
		isSameObject := e.UID == known.UID || known.Rev == ""
		switch {
		case e.Rev == known.Rev && plan.HaveSameServiceSlots(known.Value, e.Value): // the echo of an own write
		case !isSameObject || !plan.HaveSameServiceSlots(known.Value, e.Value):
			blocks = append(blocks, cidr)
		case e.Value.Seq >= known.Value.Seq && !putBlock(x, e, false): // as when a pod has got an address
			return errOutdated
		}
	}
	var intents []block.HandleID
	for h, in := range inStore.intents {
		if in.Rev != x.Intent(h).Rev {
			intents = append(intents, h)
		}
	}
	if err := rereadEach(ctx, c, c.tracked.Blocks, blocks); err != nil {
		return err
	}
	if err := rereadEach(ctx, c, c.tracked.Handles, intents); err != nil {
		return err
	}
	if inStore.setupChanged {
		return c.confirmSetup(ctx)
	}
	return nil
}

// rereadEach reads objects of a tracked table, which compares them with the mirror.
func rereadEach[K comparable, V any](ctx context.Context, c *Controller, t datastore.Table[K, V], keys []K) error {
	if len(keys) > maxSingleReads {
		return errOutdated
	}
	for _, key := range keys {
		if _, err := t.Get(ctx, key); err != nil && !errors.Is(err, datastore.ErrNotFound) {
			return fmt.Errorf("read the record %v: %w", key, err)
		}
		if c.mirror.index == nil {
			return errOutdated
		}
	}
	return nil
}

// confirmSetup checks that the pools, the reservations and the configuration are those of the mirror. No write has a
// precondition on them.
func (c *Controller) confirmSetup(ctx context.Context) error {
	now, err := c.readSetup(ctx)
	if err != nil {
		return err
	}
	if !now.equal(c.mirror.setup) {
		return errOutdated
	}
	c.mirror.setup = now // the next comparison is fast if the collector returns the same node addresses again
	return nil
}

// confirmMoves reads the slots of the addresses that a Service gains or loses without a booking. The write of its
// status has no precondition on them.
func (c *Controller) confirmMoves(ctx context.Context, steps []plan.Step) error {
	x := c.mirror.index
	slots := map[netip.Addr]block.Slot{}
	var blocks []netip.Prefix
	for _, step := range steps {
		for _, a := range step.MovedWithoutBooking() {
			slots[a] = x.Slot(a)
			if e := x.BlockOf(a); e.Rev != "" && !slices.Contains(blocks, e.Key) {
				blocks = append(blocks, e.Key)
			}
		}
	}
	if err := rereadEach(ctx, c, c.tracked.Blocks, blocks); err != nil {
		return err
	}
	for a, planned := range slots {
		if x.Slot(a) != planned {
			return errOutdated
		}
	}
	return nil
}

// confirmReleases reads the Service of each address that is to be released, and checks that the plan has seen
// every Service that may need the address (INV-2). The members of a sharing group cannot be selected, so for a
// group it reads the LoadBalancer Services of the namespace.
func (c *Controller) confirmReleases(ctx context.Context, steps []plan.Step) error {
	type query struct{ namespace, name string }
	releases := map[query][]ipam.Allocation{}
	for _, step := range steps {
		for _, h := range step.Releases {
			q := query{h.Active.Namespace, h.Active.Service}
			releases[q] = append(releases[q], h)
		}
	}
	if len(releases) > maxSingleReads {
		return errOutdated
	}
	for q, allocations := range releases {
		live, err := c.Client.ServicesIn(ctx, q.namespace, q.name)
		if err != nil {
			return err
		}
		for _, s := range live {
			planned := c.mirror.index.Service(s.UID)
			isKnown := planned != nil && planned.Version == s.Version
			if !isKnown && slices.ContainsFunc(allocations, func(h ipam.Allocation) bool { return s.Keeps(h.Addr, h.Active) }) {
				return errOutdated
			}
		}
	}
	return nil
}
