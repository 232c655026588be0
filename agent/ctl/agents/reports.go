// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/internal/apiclient"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Reports returns the reports of all nodes, by the name of the node. Use Agent.Wrote to tell whether one is current.
func Reports(ctx context.Context, c *store.Cluster) (map[string]*v1alpha1.NodeReport, error) {
	return searchReports(ctx, c, func([]byte) bool { return true })
}

// ReportsAbout is like Reports, but returns only the reports that may be of one of the nodes, or have a probe of
// the path to it.
func ReportsAbout(ctx context.Context, c *store.Cluster, nodes ...string) (map[string]*v1alpha1.NodeReport, error) {
	return searchReports(ctx, c, func(object []byte) bool { return store.HasWord(object, nodes...) })
}

// ReportsWith is like Reports, but returns only the reports that may have a condition of this type.
func ReportsWith(ctx context.Context, c *store.Cluster, conditionType string) (map[string]*v1alpha1.NodeReport, error) {
	return searchReports(ctx, c, func(object []byte) bool { return store.HasWord(object, conditionType) })
}

func searchReports(ctx context.Context, c *store.Cluster, matches func(object []byte) bool) (map[string]*v1alpha1.NodeReport, error) {
	byNode := map[string]*v1alpha1.NodeReport{}
	err := c.Search(ctx, store.Selection{Kind: v1alpha1.KindNodeReport}, func(object []byte) error {
		if !matches(object) {
			return nil
		}
		report := new(v1alpha1.NodeReport)
		if err := json.Unmarshal(object, report); err != nil {
			return fmt.Errorf("NodeReport %s is malformed: %w", kubestore.NameOf(object), err)
		}
		for i := range report.ManagedFields { // LastWrite needs only their times.
			report.ManagedFields[i].FieldsV1 = nil
		}
		byNode[report.Name] = report
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the NodeReports: %w", err)
	}
	return byNode, nil
}

// Report returns the report of one node. If there is none, apierrors.IsNotFound is true of the error.
func Report(ctx context.Context, cfg *rest.Config, node string) (*v1alpha1.NodeReport, error) {
	api, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	object, err := api.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot read the NodeReport of node %s: %w", node, err)
	}
	report := new(v1alpha1.NodeReport)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, report); err != nil {
		return nil, fmt.Errorf("NodeReport %s is malformed: %w", object.GetName(), err)
	}
	return report, nil
}
