// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const (
	// maxComparedPods is the size of the largest cluster in which an agent reads the pods of other nodes.
	// After a loss all agents do so at once, which must not overload the API server.
	maxComparedPods = 500
	// unrecordedFor is the time for which ADDs share a result that has unrecorded addresses.
	unrecordedFor = time.Second
	// youngFor is the time after a comparison in which a block of this node that it has not seen needs none. Such a
	// block is new, and the cache would notice if it came back from a backup.
	youngFor = 5 * time.Minute
	// largeFor is the time for which a larger cluster is not counted again.
	largeFor = time.Hour
)

// clusterView has the methods of Space that otherNodes calls.
type clusterView interface {
	// listSightings returns the uses on all nodes. In a large cluster it returns none, and false.
	listSightings(context.Context) (all []sighting, isSmall bool, err error)
	// isOwnBlock reports whether the cache has a block with this node as its home.
	isOwnBlock(netip.Prefix) bool
	// listElsewhere returns the records of these addresses in the other address spaces.
	listElsewhere(context.Context, []netip.Addr) ([]ipam.Holding, error)
}

// otherNodes finds the addresses that pods of other nodes report, and that the store lacks. A node may not
// record them. Their own agent or the collector does so, but both may be down or still starting.
//
// It reads at the agent's start. After that an ADD makes it read only after a sign of a loss, while there are
// such addresses, or for a block that the last result does not cover.
type otherNodes struct {
	self    string
	store   datastore.Store
	cluster clusterView
	log     *slog.Logger

	started     sync.Once
	hasSeenLoss atomic.Bool // since the last read began
	isLarge     atomic.Bool // the cluster had too many pods at the last read

	reading    *semaphore.Weighted     // guards the fields below
	compared   map[netip.Prefix]string // the UIDs of the blocks that the result covers
	unrecorded []netip.Addr
	disputed   []netip.Addr
	readAt     time.Time
}

func newOtherNodes(self string, store datastore.Store, cluster clusterView, log *slog.Logger) *otherNodes {
	return &otherNodes{self: self, store: store, cluster: cluster, log: log, reading: semaphore.NewWeighted(1)}
}

func (o *otherNodes) suspectLoss() { o.hasSeenLoss.Store(true) }

func (o *otherNodes) takeLoss() bool { return o.hasSeenLoss.Swap(false) }

// findUnrecorded returns the addresses that pods of other nodes report and the store lacks, and the disputed
// ones of the block with this CIDR and UID. It compares again unless the last result holds for that block.
func (o *otherNodes) findUnrecorded(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
	if err := o.reading.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer o.reading.Release(1)
	if o.isLarge.Load() && time.Since(o.readAt) < largeFor {
		return nil, nil
	}
	if !o.takeLoss() && o.isCurrentFor(cidr, uid) {
		o.compared[cidr] = uid // so that a young block is noticed when it is replaced
	} else if err := o.compareWithStore(ctx); err != nil {
		o.suspectLoss()
		return nil, fmt.Errorf("compare the pods of other nodes with the store: %w", err)
	}
	isOutside := func(addr netip.Addr) bool { return !cidr.Contains(addr) }
	return slices.Concat(o.unrecorded, slices.DeleteFunc(slices.Clone(o.disputed), isOutside)), nil
}

// compareAtStart makes the first comparison, so that the first ADD need not. After an error that ADD repeats it.
func (o *otherNodes) compareAtStart(ctx context.Context) {
	o.started.Do(func() { _, _ = o.findUnrecorded(ctx, netip.Prefix{}, "") }) // for no block in particular
}

// isCurrentFor reports whether the last result holds for a block.
func (o *otherNodes) isCurrentFor(cidr netip.Prefix, uid string) bool {
	age := time.Since(o.readAt)
	if (len(o.unrecorded) > 0 || slices.ContainsFunc(o.disputed, cidr.Contains)) && age >= unrecordedFor {
		return false
	}
	if comparedUID, wasSeen := o.compared[cidr]; wasSeen {
		return comparedUID == uid
	}
	return age < youngFor && o.cluster.isOwnBlock(cidr)
}

// compareWithStore sets o.unrecorded and o.disputed. In a large cluster it finds no address, and reads no block. It
// reads the pods before the blocks, because in the other order a new pod would look unrecorded.
func (o *otherNodes) compareWithStore(ctx context.Context) error {
	reports, isSmall, err := o.cluster.listSightings(ctx)
	if err != nil {
		return err
	}
	o.isLarge.Store(!isSmall)
	pools, err := o.store.Pools.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return fmt.Errorf("list IP pools: %w", err)
	}
	var blocks []datastore.Entry[netip.Prefix, block.Block]
	if isSmall {
		if blocks, err = o.store.Blocks.List(ctx, datastore.Query{}); err != nil {
			return fmt.Errorf("list blocks: %w", err)
		}
	}
	o.compared = make(map[netip.Prefix]string, len(blocks))
	for _, b := range blocks {
		o.compared[b.Key] = b.UID
	}
	unrecorded, disputed := o.listUnrecorded(reports, pools, blocks)
	elsewhere, err := o.cluster.listElsewhere(ctx, slices.Concat(unrecorded, disputed))
	if err != nil {
		return err
	}
	if len(elsewhere) > 0 {
		reports = slices.DeleteFunc(reports, func(r sighting) bool { return isProvenElsewhere(r.Use, elsewhere) })
		unrecorded, disputed = o.listUnrecorded(reports, pools, blocks)
	}
	if len(unrecorded) > 0 && len(o.unrecorded) == 0 {
		o.log.InfoContext(ctx, "pods of other nodes have IP addresses that are not recorded; no new pod gets them", "count", len(unrecorded), "addr", unrecorded[0])
	}
	if len(disputed) > 0 && len(o.disputed) == 0 {
		o.log.InfoContext(ctx, "a pod reports an IP address that is recorded for another pod, so no new sandbox gets it; if this lasts, run: kubectl allod check", "addr", disputed[0])
	}
	o.unrecorded, o.disputed, o.readAt = unrecorded, disputed, time.Now()
	return nil
}

// listUnrecorded compares the reports with the blocks. unrecorded are the addresses in active pools that no block
// has allocated, if a pod of another node reports them, or two pods do. disputed are those whose record a pod disputes.
func (o *otherNodes) listUnrecorded(reports []sighting, pools []datastore.Entry[string, pool.Pool], blocks []datastore.Entry[netip.Prefix, block.Block]) (unrecorded, disputed []netip.Addr) {
	reporter := map[netip.Addr]string{} // the UID of the last pod
	for _, r := range reports {
		addr := r.Addr
		isInActivePool := slices.ContainsFunc(pools, func(e datastore.Entry[string, pool.Pool]) bool {
			return e.Value.Status.Allocatable && inuse.MayBeRecorded(addr, e.Value)
		})
		var slot block.Slot
		if i := slices.IndexFunc(blocks, func(e datastore.Entry[netip.Prefix, block.Block]) bool { return e.Key.Contains(addr) }); i >= 0 {
			slot, _ = blocks[i].Value.Slot(addr)
		}
		isReportedTwice := cmp.Or(reporter[addr], r.Owner.PodUID) != r.Owner.PodUID
		reporter[addr] = r.Owner.PodUID
		switch {
		case r.Compare(slot) == usage.Unrecorded:
			if isInActivePool && (r.Owner.Node != o.self || isReportedTwice) {
				unrecorded = append(unrecorded, addr)
			}
		case r.disputes(slot):
			disputed = append(disputed, addr)
		}
	}
	return unrecorded, disputed
}
