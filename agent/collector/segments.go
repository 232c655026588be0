// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/internal/nodecheck"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubewatch"
	"github.com/allod/allod/internal/fullness"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/wake"
)

// segments knows from the NodeReports which pools serve a layer-2 segment. That matters only for a pool that has nothing
// left but its two ends, so the watch starts with the first question.
type segments struct {
	needed wake.Signal
	pools  *kubewatch.Objects[string, []string] // by node
}

func newSegments(api rest.Interface, changed func(), log *slog.Logger) *segments {
	resource := v1alpha1.Resource(v1alpha1.KindNodeReport).Resource
	return &segments{needed: wake.New(), pools: kubewatch.New(kubewatch.Source[string, []string]{
		Resource: resource, Group: v1alpha1.Group, Latest: true, Log: log, Changed: changed, Same: slices.Equal[[]string],
		Otherwise: "until they are, a full pool of a LAN may not count as exhausted",
		Server:    cache.NewListWatchFromClient(api, resource, metav1.NamespaceAll, fields.Everything()),
		Trim: func(o metav1.Object) (string, []string, bool) {
			report, ok := o.(*v1alpha1.NodeReport)
			if !ok {
				return "", nil, false
			}
			return report.Name, nodecheck.ListSegmentPools(report), true
		},
	})}
}

func (s *segments) run(ctx context.Context) error {
	select {
	case <-s.needed:
		s.pools.Run(ctx)
	case <-ctx.Done():
	}
	return nil
}

func (s *segments) has(poolName string) bool {
	s.needed.Notify()
	return slices.Contains(slices.Concat(s.pools.All()...), poolName)
}

// reserveEnds returns the pools with no available address where a segment has only its two ends left. No pod of a
// segment has one of them, so they are available unless they are reserved.
func reserveEnds(pools []gc.PoolUse, isOnSegment func(poolName string) bool) []gc.PoolUse {
	pools = slices.Clone(pools)
	for i := range pools {
		p := &pools[i]
		isAvailable := func(end netip.Addr) bool { return !p.Unassignable.Contains(end) }
		if fullness.Of(p.Pool, p.Usage, isAvailable) == fullness.OnlyEnds && isOnSegment(p.Pool.Name) {
			p.Usage = fullness.ReserveRest(p.Usage)
		}
		p.Ranges = slices.Clone(p.Ranges)
		for j, r := range p.Ranges {
			if fullness.OfRange(p.Pool, r.Range, r.Usage, isAvailable) == fullness.OnlyEnds && isOnSegment(p.Pool.Name) {
				p.Ranges[j].Usage = fullness.ReserveRest(r.Usage)
			}
		}
	}
	return pools
}
