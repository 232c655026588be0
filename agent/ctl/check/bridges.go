// SPDX-License-Identifier: Apache-2.0

package check

import (
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// readBridgeFindings returns what the node agents report about their bridges. Only an agent can see those.
func readBridgeFindings(ctx context.Context, c *store.Cluster, s snapshot.Snapshot) ([]audit.Finding, error) {
	if !slices.ContainsFunc(s.AllPools(), subnets.HasGatewayPerBlock) {
		return nil, nil
	}
	reports, err := agents.ReportsWith(ctx, c, catalog.Find(string(audit.BridgeMismatch)).Condition)
	if err != nil && !store.IsForbidden(err) {
		return nil, c.Diagnose(err)
	}
	return listBridgeFindings(reports), nil
}

func listBridgeFindings(reports map[string]*v1alpha1.NodeReport) (found []audit.Finding) {
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		if c := meta.FindStatusCondition(reports[node].Status.Conditions, catalog.Find(string(audit.BridgeMismatch)).Condition); c != nil && c.Status == metav1.ConditionFalse {
			found = append(found, audit.Bridge(problem.AboutNode(node), c.Message))
		}
	}
	return found
}
