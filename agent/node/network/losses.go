// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// When the CRDs are deleted, their objects vanish one after the other. A plan from what is left would remove
// the routes of running pods, and no agent could write the objects again. So after a loss a pass waits for
// further losses. By then this node's own objects are missing too, and it leaves the kernel as it is.

const (
	// lossPause is the time without a further loss after which the objects count as complete.
	lossPause = time.Second
	// maxLossPauses keeps a stream of losses, as when many nodes are deleted, from stopping all passes.
	maxLossPauses = 10
)

// losses notices objects that were deleted between two passes.
type losses struct {
	hasLostAffinity atomic.Bool  // a release is no loss, so the number of affinities cannot tell
	counts          objectCounts // of the last pass
	pauses          int          // in a row
	lacksAffinities bool         // affinities are being lost, or all of them are lost
	planned         []pool.Pool  // of the last plan
}

// objectCounts are the numbers of objects in a cluster.
type objectCounts struct{ pools, endpoints, affinities int }

// NoteLostAffinity tells the Network that an affinity was deleted without a release.
func (n *Network) NoteLostAffinity() { n.losses.hasLostAffinity.Store(true) }

// awaitFurtherLosses reports whether the pass must begin again, because objects are being deleted and its input
// may be incomplete. That is so if the cluster has lost objects, in which case it first waits for lossPause, or if the agent
// is comparing the node's addresses with the store.
func (n *Network) awaitFurtherLosses(ctx context.Context, c tunnel.ClusterFacts) bool {
	endpoints, affinities := n.sources.tracker.Count()
	if n.losses.needsPause(objectCounts{len(c.Pools), endpoints, affinities}) {
		select {
		case <-time.After(lossPause):
		case <-ctx.Done():
		}
		return true
	}
	// The pass began after a comparison. If another one is due, a block of this node was lost meanwhile.
	brief, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	isComparing := n.agent.WaitCompared(brief) != nil
	return isComparing && ctx.Err() == nil
}

// needsPause reports whether an affinity, a pool or an endpoint was lost since the last call. After maxLossPauses
// such calls in a row it reports false once. It also keeps l.lacksAffinities up to date.
func (l *losses) needsPause(c objectCounts) bool {
	hasLostAffinity := l.hasLostAffinity.Swap(false)
	l.lacksAffinities = l.lacksAffinities || hasLostAffinity
	isSmaller := hasLostAffinity || c.pools < l.counts.pools || c.endpoints < l.counts.endpoints
	l.counts = c
	if !isSmaller || l.pauses == maxLossPauses {
		l.pauses = 0
		if c.affinities > 0 {
			l.lacksAffinities = false
		}
		return false
	}
	l.pauses++
	return true
}

// addLostPools returns the pools of c, plus the pools of the last plan that were removed by force while pods may
// run in them. Such a pool is marked as being deleted, so its pods keep routes and NAT. The result is remembered
// for the next call.
func (l *losses) addLostPools(c tunnel.ClusterFacts, tracker *tunnel.Tracker, held []tunnel.Allocation) []pool.Pool {
	all := slices.Clone(c.Pools)
	for _, lost := range l.planned {
		isReplaced := slices.ContainsFunc(c.Pools, func(p pool.Pool) bool { return p.Spec.CIDR.Overlaps(lost.Spec.CIDR) })
		if !isReplaced && mayHavePods(lost, tracker.Whole(c), held) {
			lost.Deleting, lost.Status.Allocatable = true, false
			all = append(all, lost)
		}
	}
	slices.SortFunc(all, func(x, y pool.Pool) int { return strings.Compare(x.Name, y.Name) })
	l.planned = all
	return all
}

// mayHavePods reports whether pods may still run in a deleted pool. On this node an allocation shows that. For
// other nodes an affinity is not enough, because an empty block can stay for long. Some node must also have a
// tunnel address of the pool's family: a node gives that up when its last pod has ended, unless another pool
// serves it.
func mayHavePods(p pool.Pool, c tunnel.ClusterFacts, held []tunnel.Allocation) bool {
	if slices.ContainsFunc(held, func(a tunnel.Allocation) bool { return p.Spec.CIDR.Contains(a.Addr) }) {
		return true
	}
	hasBlock := slices.ContainsFunc(c.Affinities, func(a tunnel.Affinity) bool { return a.Key.CIDR.Overlaps(p.Spec.CIDR) })
	return hasBlock && slices.ContainsFunc(c.Endpoints, func(e tunnel.Endpoint) bool {
		return slices.ContainsFunc(e.TunnelAddresses(), func(a netip.Addr) bool { return pool.FamilyOf(a) == p.Family() })
	})
}

var (
	errNoAffinity = errors.New("all BlockAffinities are lost; the node keeps its routes until they are restored: check that their CRD exists")
	errNoBlock    = errors.New("the records of this node's pods are lost; the node keeps its routes until they are restored: check that the CRD of IPAMBlocks exists")
	errNoPool     = errors.New("no IP pool for pods is active, but pods of this node still use the tunnel; the node keeps its routes and NAT: create the pools again")
)

// checkOwnRecords returns an error if the affinities, pools or blocks that this node's pods depend on are lost, so
// that a plan would remove routes in use. If the node's TunnelEndpoint is lost, it publishes the last one again.
func (n *Network) checkOwnRecords(ctx context.Context, node tunnel.NodeFacts, needs tunnel.Needs) error {
	if n.losses.lacksAffinities && len(node.Held) > 0 {
		return errNoAffinity
	}
	_, isPublished, _ := n.sources.endpoints.Get(node.Name)
	wasPublished := node.UID != "" && n.publisher.last.NodeUID == node.UID
	if wasPublished && !isPublished {
		if err := n.publisher.publish(ctx, n.publisher.last); err != nil {
			return fmt.Errorf("the node keeps its routes, because its TunnelEndpoint is lost: %w", err)
		}
	}
	hasRecords := len(needs.Pools) > 0 && len(node.Held) > 0
	if hasRecords || len(LinkAddresses()) == 0 {
		return nil
	}
	// Only the kernel still knows whether pods use the tunnel.
	pods, err := kernel.PodAddresses()
	if err != nil {
		return err
	}
	if len(needs.Pools) == 0 && len(pods) > 0 {
		return errNoPool
	}
	for _, p := range needs.Pools {
		if slices.ContainsFunc(pods, p.Spec.CIDR.Contains) {
			return errNoBlock
		}
	}
	return nil
}
