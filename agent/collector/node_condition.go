// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	core "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/tunnel"
)

// reasonNoRoute is the reason with which a cloud's controllers set NetworkUnavailable.
const reasonNoRoute = "NoRouteCreated"

// clearStaleConditions sets NetworkUnavailable to false on the nodes whose network is up. Kubernetes schedules
// no pod on a node while that condition is true, and a CNI plugin that is removed may leave it so (case X23).
func (j *endpointJanitor) clearStaleConditions(ctx context.Context, endpoints []tunnel.Endpoint, nodes map[string]ownerlookup.NodeSummary) (err error) {
	for _, e := range endpoints {
		if n := nodes[e.Node]; n.NetworkUnavailable != "" && isNetworkUp(n, e) {
			err = errors.Join(err, j.markAvailable(ctx, n))
		}
	}
	return err
}

// isNetworkUp reports whether the endpoint e shows that the pod network of n works, whatever the node's condition
// NetworkUnavailable says.
func isNetworkUp(n ownerlookup.NodeSummary, e tunnel.Endpoint) bool {
	// An endpoint outlives its machine, so it proves nothing about a node that is down or was replaced.
	if n.Is != owner.Present || n.UID != e.NodeUID {
		return false
	}
	// Without a tunnel the pods depend on the cloud's route, so the cloud's complaint is true.
	if n.NetworkUnavailable == reasonNoRoute && len(e.TunnelAddresses()) == 0 {
		return false
	}
	return !slices.ContainsFunc(e.Problems, tunnel.Problem.IsFault)
}

// nodeConditions writes the conditions of Nodes.
type nodeConditions struct {
	client core.NodeInterface
	log    *slog.Logger
}

// markAvailable sets NetworkUnavailable to false and leaves the node's other conditions alone. The patch
// carries the UID, so the API server refuses it for a new Node of the same name.
func (c nodeConditions) markAvailable(ctx context.Context, n ownerlookup.NodeSummary) error {
	now := metav1.Now()
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"uid": n.UID},
		"status": map[string]any{"conditions": []corev1.NodeCondition{{
			Type: corev1.NodeNetworkUnavailable, Status: corev1.ConditionFalse, LastHeartbeatTime: now, LastTransitionTime: now,
			Reason: "AllodIsUp", Message: "Allod has set up the pod network on this node",
		}}},
	})
	if err != nil {
		return err
	}
	if _, err := c.client.PatchStatus(ctx, n.Name, patch); err != nil {
		return fmt.Errorf("clear the condition NetworkUnavailable of node %s: %w", n.Name, kubewatch.Advised(err, "the verb patch on nodes/status"))
	}
	c.log.InfoContext(ctx, "the stale condition NetworkUnavailable is cleared", "node", n.Name, "reason", n.NetworkUnavailable)
	return nil
}
