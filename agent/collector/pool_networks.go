// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// poolNetworks knows from the NodeReports which networks use a pool. That matters only for some pools
// (fullness.DependsOnRouters), so the watch starts with the first question.
type poolNetworks struct {
	needed loop.Signal
	byNode *kubewatch.Objects[string, []v1alpha1.NetworkReport]
}

func newPoolNetworks(api rest.Interface, changed func(), log *slog.Logger) *poolNetworks {
	resource := v1alpha1.Resource(v1alpha1.KindNodeReport).Resource
	isSame := func(x, y []v1alpha1.NetworkReport) bool { return reflect.DeepEqual(x, y) }
	return &poolNetworks{needed: loop.NewSignal(), byNode: kubewatch.New(kubewatch.Source[string, []v1alpha1.NetworkReport]{
		Resource: resource, Group: v1alpha1.Group, Latest: true, Log: log, Changed: changed, Same: isSame,
		Otherwise: "until they are, a full pool of a LAN may not count as exhausted",
		Server:    cache.NewListWatchFromClient(api, resource, metav1.NamespaceAll, fields.Everything()),
		Trim: func(o metav1.Object) (string, []v1alpha1.NetworkReport, bool) {
			report, ok := o.(*v1alpha1.NodeReport)
			if !ok {
				return "", nil, false
			}
			return report.Name, report.Status.Networks, true
		},
	})}
}

func (s *poolNetworks) run(ctx context.Context) error {
	select {
	case <-s.needed:
		s.byNode.Run(ctx)
	case <-ctx.Done():
	}
	return nil
}

func (s *poolNetworks) find(poolName string) fullness.Networks {
	s.needed.Notify()
	return nodecheck.DescribeNetworks(poolName, slices.Concat(s.byNode.All()...))
}
