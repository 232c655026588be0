// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/internal/nodecheck"
	"github.com/allod/allod/gc/kubewatch"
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
