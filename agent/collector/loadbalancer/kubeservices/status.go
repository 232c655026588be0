// SPDX-License-Identifier: Apache-2.0

package kubeservices

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore"
)

// fieldManager is our name in the managedFields of a Service.
const fieldManager = "allod"

// WriteStatus implements loadbalancer.ServiceClient by server-side apply. It writes nothing but the status
// (case L25).
func (c *Client) WriteStatus(ctx context.Context, s plan.Status) error {
	read, _ := s.Service.Origin.(origin)
	status := read.fieldsToApply(s)
	patchType := types.ApplyPatchType
	options := metav1.PatchOptions{FieldManager: fieldManager, Force: new(read.needsForce(s))}
	// An apply removes only the fields that we alone manage. Otherwise it takes a patch to remove the condition.
	onlyRemovesCondition := s.Condition.Reason == "" && !s.Moves()
	isConditionOursAlone := read.weManageCondition && !read.otherManagesCondition
	if onlyRemovesCondition && !isConditionOursAlone {
		patchType = types.StrategicMergePatchType
		options.Force = nil
		status["conditions"] = []map[string]string{{"type": plan.ConditionType, "$patch": "delete"}}
	}
	body, err := json.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Service", "status": status,
		"metadata": map[string]string{"name": s.Service.Name, "uid": s.Service.UID, "resourceVersion": s.Service.Version},
	})
	if err != nil {
		return err
	}
	_, err = c.client.Services(s.Service.Namespace).Patch(ctx, s.Service.Name, patchType, body, options, "status")
	// The Service has changed or is gone. Without the UID in the body, a deleted Service would give the error "invalid".
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return fmt.Errorf("%w: %w", datastore.ErrConflict, err)
	}
	return kubewatch.Advised(err, "the verb patch on services/status")
}

// fieldsToApply returns the fields of the status that we manage after the write. The API server removes the
// fields that we managed before and leave out now.
func (o origin) fieldsToApply(s plan.Status) map[string]any {
	status := map[string]any{}
	if s.Moves() {
		ingress := []corev1.LoadBalancerIngress{}
		for _, a := range s.Addrs {
			ingress = append(ingress, corev1.LoadBalancerIngress{IP: a.String(), IPMode: new(corev1.LoadBalancerIPModeVIP)})
		}
		status["loadBalancer"] = map[string]any{"ingress": ingress}
		if len(ingress) == 0 && o.weManageIngress { // stop managing the list, so that another program can write it
			delete(status, "loadBalancer")
		}
	} else if o.weManageIngress && len(o.status.LoadBalancer.Ingress) > 0 {
		status["loadBalancer"] = o.status.LoadBalancer
	}
	if s.Condition.Reason != "" {
		c := metav1.Condition{Type: plan.ConditionType, Status: metav1.ConditionTrue, Reason: string(s.Condition.Reason), Message: s.Condition.Message}
		if s.Condition.Waits() {
			c.Status = metav1.ConditionFalse
		}
		all := slices.Clone(o.status.Conditions)
		meta.SetStatusCondition(&all, c) // keeps or sets the time of the transition
		next := meta.FindStatusCondition(all, c.Type)
		if s.Fence { // the API server drops a write that changes nothing
			next.LastTransitionTime = metav1.NewTime(next.LastTransitionTime.Add(time.Second))
		}
		status["conditions"] = []*metav1.Condition{next}
	}
	return status
}

// needsForce reports whether the apply must take a field over from another field manager. Two fields may be taken
// over. One is our own condition, which a restore may have written. The other is an empty ingress list: the API
// server empties the list when the type changes, but keeps its manager. Another manager's addresses are never
// overwritten.
func (o origin) needsForce(s plan.Status) bool {
	if s.Moves() && o.otherIngressManager != "" {
		return len(o.status.LoadBalancer.Ingress) == 0
	}
	return o.otherManagesCondition
}
