// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/pager"

	"github.com/allod/allod/agent/internal/apiclient"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Reports returns the reports of all nodes, by the name of the node. Use Agent.Wrote to tell whether one is current.
func Reports(ctx context.Context, cfg *rest.Config) (map[string]*v1alpha1.NodeReport, error) {
	api, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		return api.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).List(ctx, o)
	})
	byNode := map[string]*v1alpha1.NodeReport{}
	err = pages.EachListItem(ctx, metav1.ListOptions{}, func(o runtime.Object) error {
		object, _ := o.(*unstructured.Unstructured)
		report, err := decodeReport(object)
		byNode[object.GetName()] = report
		return err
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
	return decodeReport(object)
}

func decodeReport(object *unstructured.Unstructured) (*v1alpha1.NodeReport, error) {
	report := new(v1alpha1.NodeReport)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, report); err != nil {
		return nil, fmt.Errorf("NodeReport %s is malformed: %w", object.GetName(), err)
	}
	return report, nil
}
