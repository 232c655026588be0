// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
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
	// listPods returns the pods of the other nodes. In a large cluster it returns none, and false.
	listPods(context.Context) (pods []kube.PodState, isSmall bool, err error)
	// findWithheld returns those reports of the pods that the records lack, and that count.
	findWithheld(ctx context.Context, pods []kube.PodState, slots map[netip.Addr]block.Slot, loss withheld.Loss) ([]withheld.Report, error)
	// isOwnBlock reports whether the cache has a block with this node as its home.
	isOwnBlock(netip.Prefix) bool
}

// otherNodes finds the addresses that pods of other nodes report, and that the store lacks. Their own agent records
// them, and the collector withholds them until then, but both may be down or still starting.
//
// It reads for the agent's first ADD, so that a rolling update reads nothing. A later ADD makes it read only after a sign of a loss, for a block with
// such addresses, or for a block that the last result does not cover.
type otherNodes struct {
	store   datastore.Store
	cluster clusterView
	log     *slog.Logger

	started    sync.Once
	isOutdated atomic.Bool // there was a sign of a loss since the last read began

	mu    sync.Mutex
	signs withheld.Signs

	reading  *semaphore.Weighted     // guards the fields below
	isLarge  bool                    // the cluster had too many pods at the last read
	compared map[netip.Prefix]string // the UIDs of the blocks that the result covers
	reports  []withheld.Report
	beganAt  time.Time // of the last read
	readAt   time.Time
}

func newOtherNodes(store datastore.Store, cluster clusterView, log *slog.Logger) *otherNodes {
	return &otherNodes{store: store, cluster: cluster, log: log, reading: semaphore.NewWeighted(1)}
}

func (o *otherNodes) noteSign(loss withheld.Loss) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.signs[loss] = time.Now()
	o.isOutdated.Store(true)
}

func (o *otherNodes) findLoss() withheld.Loss {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.signs.LossAt(time.Now())
}

// blockQuery names the block from which an ADD is about to take an address.
type blockQuery struct {
	cidr netip.Prefix
	uid  string
	// kept is that address, if it is kept for the pod. Such a pod often comes with a block that the node has never
	// seen, and that alone is not worth a list of all pods.
	kept netip.Addr
}

// listReports returns the reports that withhold addresses of a block. It compares again
// unless the last result holds for that block.
func (o *otherNodes) listReports(ctx context.Context, q blockQuery) ([]withheld.Report, error) {
	askedAt := time.Now()
	if err := o.reading.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer o.reading.Release(1)
	if o.isLarge && time.Since(o.readAt) < largeFor {
		return nil, nil
	}
	_, wasSeen := o.compared[q.cidr]
	// An earlier result must not fail the ADD of a kept address: it may have the report of the pod's predecessor.
	refusesKept := slices.ContainsFunc(o.reports, func(r withheld.Report) bool { return r.Addr == q.kept })
	switch isOutdated := o.isOutdated.Swap(false) || (refusesKept && o.beganAt.Before(askedAt)); {
	case !isOutdated && o.isCurrentFor(q.cidr, q.uid):
		o.compared[q.cidr] = q.uid // so that a young block is noticed when it is replaced
	case !isOutdated && q.kept.IsValid() && !wasSeen && len(o.listIn(q.cidr)) == 0:
	default:
		if err := o.compareWithStore(ctx); err != nil {
			o.isOutdated.Store(true)
			return nil, fmt.Errorf("compare the pods of other nodes with the store: %w", err)
		}
	}
	return o.listIn(q.cidr), nil
}

func (o *otherNodes) listIn(cidr netip.Prefix) []withheld.Report {
	return slices.DeleteFunc(slices.Clone(o.reports), func(r withheld.Report) bool { return !cidr.Contains(r.Addr) })
}

// noteStart is called when the cache is complete. Records may have been lost while the agent was away.
func (o *otherNodes) noteStart() { o.started.Do(func() { o.noteSign(withheld.SuspectedLoss) }) }

// isCurrentFor reports whether the last result holds for a block.
func (o *otherNodes) isCurrentFor(cidr netip.Prefix, uid string) bool {
	age := time.Since(o.readAt)
	if len(o.listIn(cidr)) > 0 && age >= unrecordedFor {
		return false
	}
	if comparedUID, wasSeen := o.compared[cidr]; wasSeen {
		return comparedUID == uid
	}
	return age < youngFor && o.cluster.isOwnBlock(cidr)
}

// compareWithStore sets o.reports. In a large cluster it finds no address, and reads no block. It reads the pods
// before the blocks, because in the other order a new pod would look unrecorded.
func (o *otherNodes) compareWithStore(ctx context.Context) error {
	o.beganAt = time.Now()
	pods, isSmall, err := o.cluster.listPods(ctx)
	if err != nil {
		return err
	}
	var blocks []datastore.Entry[netip.Prefix, block.Block]
	if isSmall {
		if blocks, err = o.store.Blocks.List(ctx, datastore.Query{}); err != nil {
			return fmt.Errorf("list blocks: %w", err)
		}
	}
	compared, slots := make(map[netip.Prefix]string, len(blocks)), map[netip.Addr]block.Slot{}
	for _, b := range blocks {
		compared[b.Key] = b.UID
		maps.Insert(slots, b.Value.All())
	}
	reports, err := o.cluster.findWithheld(ctx, pods, slots, o.findLoss())
	if err != nil {
		return err
	}
	if len(reports) > 0 && len(o.reports) == 0 {
		o.log.InfoContext(ctx, "pods of other nodes report IP addresses that are not recorded for them; no new pod gets them", "count", len(reports), "addr", reports[0].Addr)
	}
	o.isLarge, o.compared, o.reports, o.readAt = !isSmall, compared, reports, time.Now()
	return nil
}
