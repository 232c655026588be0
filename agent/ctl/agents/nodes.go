// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
)

// ListNodes returns the nodes that have an agent pod, in no order.
func ListNodes(ctx context.Context, c *store.Cluster) ([]string, error) {
	if nodes, ok := readNodeColumn(ctx, c); ok {
		return nodes, nil
	}
	all, err := List(ctx, c)
	return slices.Collect(maps.Keys(all)), err
}

// readNodeColumn asks for the table that "kubectl get pods -o wide" prints, whose rows are a fiftieth of the pods.
// It returns false after any failure: Kubernetes does not promise the columns, and before 1.28 lacks the selector.
func readNodeColumn(ctx context.Context, c *store.Cluster) (nodes []string, ok bool) {
	text, err := c.API.Core.RESTClient().Get().Resource("pods").SetHeader("Accept", "application/json;as=Table;v=v1;g=meta.k8s.io").
		Param("includeObject", string(metav1.IncludeNone)).
		Param("labelSelector", trust.Selector(nodepod.OfAgent)).Param("fieldSelector", "spec.hostNetwork=true,spec.nodeName!=").DoRaw(ctx)
	var table metav1.Table
	if err != nil || json.Unmarshal(text, &table) != nil {
		return nil, false
	}
	column := slices.IndexFunc(table.ColumnDefinitions, func(c metav1.TableColumnDefinition) bool { return c.Name == "Node" })
	for _, row := range table.Rows {
		if column < 0 || column >= len(row.Cells) {
			return nil, false
		}
		node, isText := row.Cells[column].(string)
		if !isText {
			return nil, false
		}
		nodes = append(nodes, node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), column >= 0
}
