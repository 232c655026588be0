// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/agent/ctl/store"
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
	packed, err := packReports(ctx, c, matches)
	if err != nil {
		return nil, err
	}
	return packed.Unpack()
}

// PackedReports are reports as compressed JSON. All reports are much alike, so they take little memory.
type PackedReports []byte

// PackReports is Reports for a caller that must read the reports now, and needs its memory for other work first.
func PackReports(ctx context.Context, c *store.Cluster) (PackedReports, error) {
	return packReports(ctx, c, func([]byte) bool { return true })
}

func packReports(ctx context.Context, c *store.Cluster, matches func(object []byte) bool) (PackedReports, error) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	err := c.Search(ctx, store.Selection{Kind: v1alpha1.KindNodeReport}, func(object []byte) (err error) {
		if matches(object) {
			_, err = w.Write(object)
		}
		return err
	})
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("cannot list the NodeReports: %w", err)
	}
	return packed.Bytes(), nil
}

// Unpack returns the reports by the name of their node.
func (p PackedReports) Unpack() (map[string]*v1alpha1.NodeReport, error) {
	r, err := gzip.NewReader(bytes.NewReader(p))
	if err != nil {
		return nil, err
	}
	byNode := map[string]*v1alpha1.NodeReport{}
	for objects := json.NewDecoder(r); objects.More(); {
		report := new(v1alpha1.NodeReport)
		if err := objects.Decode(report); err != nil {
			return nil, fmt.Errorf("NodeReport %s is malformed: %w", report.Name, err)
		}
		for i := range report.ManagedFields { // LastWrite needs only their times.
			report.ManagedFields[i].FieldsV1 = nil
		}
		byNode[report.Name] = report
	}
	return byNode, nil
}

// Report returns the report of one node. If there is none, apierrors.IsNotFound is true of the error.
func Report(ctx context.Context, c *store.Cluster, node string) (*v1alpha1.NodeReport, error) {
	object, err := c.API.Dynamic.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot read the NodeReport of node %s: %w", node, err)
	}
	report := new(v1alpha1.NodeReport)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, report); err != nil {
		return nil, fmt.Errorf("NodeReport %s is malformed: %w", object.GetName(), err)
	}
	return report, nil
}
