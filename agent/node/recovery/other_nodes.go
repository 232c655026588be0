// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

const (
	// maxComparedPods is the size of the largest cluster in which an agent reads the pods of other nodes.
	// After a loss all agents do so at once, which must not overload the API server.
	maxComparedPods = 500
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
	// readPod returns the zero value if the pod does not exist.
	readPod(context.Context, block.Owner) (kube.PodState, error)
	// findWithheld returns those reports of the pods that the records lack, and that count.
	findWithheld(ctx context.Context, pods []kube.PodState, slots map[netip.Addr]block.Slot) ([]withheld.Report, error)
	// isOwnBlock reports whether the cache has a block with this node as its home.
	isOwnBlock(netip.Prefix) bool
}

// otherNodes finds the addresses that pods of other nodes report, and that the store lacks. Their own agent records
// them, and the collector withholds them until then, but both may be down or still starting.
//
// It lists the pods for the agent's first ADD, so that a rolling update reads nothing. A later ADD makes it list them only
// after a sign of a loss, or for a block that the last result does not cover. A report stays in the result until the next
// list, or until an ADD fails.
type otherNodes struct {
	store   datastore.Store
	cluster clusterView
	log     *slog.Logger

	isCurrent atomic.Bool // a list has begun since the start and since the last sign of a loss

	reading  *semaphore.Weighted     // guards the fields below
	isLarge  bool                    // the cluster had too many pods at the last list
	compared map[netip.Prefix]string // the UIDs of the blocks that the result covers
	reports  []withheld.Report
	listedAt time.Time
	// recheckedAt is the time of the last list or recheck, and shrunkAt that of the last recheck that has dropped a report.
	recheckedAt, shrunkAt time.Time
}

func newOtherNodes(store datastore.Store, cluster clusterView, log *slog.Logger) *otherNodes {
	return &otherNodes{store: store, cluster: cluster, log: log, reading: semaphore.NewWeighted(1), compared: map[netip.Prefix]string{}}
}

func (o *otherNodes) suspectLoss() { o.isCurrent.Store(false) }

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
	if err := o.reading.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer o.reading.Release(1)

	comparedUID, wasSeen := o.compared[q.cidr]
	isYoung := !wasSeen && time.Since(o.listedAt) < youngFor && o.cluster.isOwnBlock(q.cidr)
	switch isCurrent := o.isCurrent.Swap(true); {
	case o.isLarge && time.Since(o.listedAt) < largeFor:
	case isCurrent && (isYoung || (wasSeen && comparedUID == q.uid)):
	case isCurrent && !wasSeen && q.kept.IsValid():
		return o.listIn(q.cidr), nil
	default:
		if err := o.compareWithStore(ctx); err != nil {
			o.suspectLoss()
			return nil, fmt.Errorf("compare the pods of other nodes with the store: %w", err)
		}
	}
	o.compared[q.cidr] = q.uid
	return o.listIn(q.cidr), nil
}

func (o *otherNodes) listIn(cidr netip.Prefix) []withheld.Report {
	return slices.DeleteFunc(slices.Clone(o.reports), func(r withheld.Report) bool { return !cidr.Contains(r.Addr) })
}

// compareWithStore sets o.reports. In a large cluster it finds no address, and reads no block.
func (o *otherNodes) compareWithStore(ctx context.Context) error {
	pods, isSmall, err := o.cluster.listPods(ctx)
	if err != nil {
		return err
	}
	var reports []withheld.Report
	if isSmall {
		var compared map[netip.Prefix]string
		if reports, compared, err = o.comparePods(ctx, pods); err != nil {
			return err
		}
		o.compared = compared
	}
	if len(reports) > 0 && len(o.reports) == 0 {
		o.log.InfoContext(ctx, "pods of other nodes report IP addresses that are not recorded for them; no new pod gets them", "count", len(reports), "addr", reports[0].Addr)
	}
	o.isLarge, o.reports, o.listedAt, o.recheckedAt = !isSmall, reports, time.Now(), time.Now()
	return nil
}

// comparePods returns the reports of the pods that withhold an address, and the UIDs of all blocks. The pods are read
// before the blocks, because in the other order a new pod would look unrecorded.
func (o *otherNodes) comparePods(ctx context.Context, pods []kube.PodState) ([]withheld.Report, map[netip.Prefix]string, error) {
	blocks, err := o.store.Blocks.List(ctx, datastore.Query{})
	if err != nil {
		return nil, nil, fmt.Errorf("list blocks: %w", err)
	}
	compared, slots := make(map[netip.Prefix]string, len(blocks)), map[netip.Addr]block.Slot{}
	for _, b := range blocks {
		compared[b.Key] = b.UID
		maps.Insert(slots, b.Value.All())
	}
	reports, err := o.cluster.findWithheld(ctx, pods, slots)
	return reports, compared, err
}

// recheck is for an ADD that has failed, perhaps because of a report that has ended. It reads the pods of the reports
// again, unless that has happened during the ADD, and reports whether one was dropped since the ADD began.
func (o *otherNodes) recheck(ctx context.Context, f Failure) bool {
	if o.reading.Acquire(ctx, 1) != nil {
		return false
	}
	defer o.reading.Release(1)
	if slices.ContainsFunc(o.reports, f.mayBeDueTo) && !o.recheckedAt.After(f.Began) {
		o.recheckedAt = time.Now()
		if err := o.dropEndedReports(ctx); err != nil {
			o.log.DebugContext(ctx, "the pods that report unrecorded IP addresses are not read again", "err", err)
		}
	}
	return !o.shrunkAt.Before(f.Began)
}

func (o *otherNodes) dropEndedReports(ctx context.Context) error {
	pods := make([]kube.PodState, len(o.reports))
	var g errgroup.Group
	g.SetLimit(adoptAtOnce)
	for i, r := range o.reports {
		g.Go(func() (err error) {
			pods[i], err = o.cluster.readPod(ctx, r.Pod)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	current, _, err := o.comparePods(ctx, pods)
	if err != nil {
		return err
	}
	hasEnded := func(r withheld.Report) bool {
		return !slices.ContainsFunc(current, func(other withheld.Report) bool { return other.ID() == r.ID() })
	}
	if slices.ContainsFunc(o.reports, hasEnded) {
		o.reports, o.shrunkAt = slices.DeleteFunc(o.reports, hasEnded), time.Now()
	}
	return nil
}
