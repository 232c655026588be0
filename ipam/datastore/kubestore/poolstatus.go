// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// poolStatus writes the result of a pool's activation. Each write is a merge patch with UID and
// resourceVersion, and so a compare-and-swap. It changes only metadata and status;
// the spec stays as the operator wrote it.
type poolStatus struct {
	*table[string, pool.Pool]
	clock clock.PassiveClock
}

type poolEntry = datastore.Entry[string, pool.Pool]

// storeStatus implements datastore.Store.PoolStatus. It makes up to two writes, and skips those that
// would change nothing. The metadata comes before the status, because a pool must never be Allocatable without its finalizer,
// or beside a deleted pool that it does not succeed.
func (t poolStatus) storeStatus(ctx context.Context, e poolEntry) (poolEntry, error) {
	from, ok := e.Origin.(*origin)
	switch {
	case !ok:
		return poolEntry{}, fmt.Errorf("%s %s: %w", t.codec.Kind, e.Key,
			datastore.Refused(errors.New("status of an entry without its Origin: pass on what the table returned")))
	case e.Rev == "" || e.UID == "":
		return poolEntry{}, fmt.Errorf("%s %s: %w", t.codec.Kind, e.Key, datastore.ErrConflict)
	}
	want := e.Value.Status
	decided := v1alpha1.FromPool(e.Value)
	finalizers, err := planFinalizers(from, decided.Finalizers)
	if err != nil {
		return poolEntry{}, fmt.Errorf("%s %s: metadata.finalizers: %w", t.codec.Kind, e.Key, err)
	}
	conditions, err := t.planConditions(from, decided.Status.Conditions, v1alpha1.ConditionEditPending)
	if err != nil {
		return poolEntry{}, fmt.Errorf("%s %s: status.conditions: %w", t.codec.Kind, e.Key, err)
	}
	status := planActiveSpec(from, e.UID, decided.Status)
	if conditions != nil {
		status["conditions"] = conditions
	}
	needsStatusWrite := len(status) > 0 || hasCopiedStatus(from, e.UID)
	meta := map[string]any{}
	if finalizers != nil {
		meta["finalizers"] = finalizers
	}
	if annotations := planSuccession(from, e.Value); len(annotations) > 0 {
		meta["annotations"] = annotations
	}
	if len(meta) == 0 && !needsStatusWrite {
		// There is nothing to store. But the revision has to change, so that no delayed write at e.Rev
		// can be applied (INV-7).
		return t.patch(ctx, e, "", map[string]any{"annotations": map[string]any{v1alpha1.AnnotationFence: e.Rev}}, nil)
	}
	if len(meta) > 0 {
		next, err := t.patch(ctx, e, "", meta, nil)
		if err != nil || !want.Finalizer {
			return next, err // without a finalizer the pool may have been deleted
		}
		e.Rev, e.Origin = next.Rev, next.Origin
		if !needsStatusWrite {
			return next, nil
		}
	}
	return t.patch(ctx, e, "status", nil, status)
}

// planSuccession returns the annotations that store from which pools p has taken over, unless the object has them or needs none.
func planSuccession(from *origin, p pool.Pool) map[string]string {
	var have map[string]string
	_ = json.Unmarshal(from.meta["annotations"], &have) // an object may have none
	want := v1alpha1.FromPool(pool.Pool{Succeeds: p.Succeeds, FormerNames: p.FormerNames}).Annotations
	maps.DeleteFunc(want, func(key, value string) bool { return have[key] == value })
	return want
}

// planActiveSpec returns the fields of a patch that stores the last active spec of want, and what belongs to
// it. Without one in want the stored one stays, unless it was copied from another object.
func planActiveSpec(from *origin, uid string, want v1alpha1.IPPoolStatus) map[string]any {
	var have v1alpha1.IPPoolStatus
	_ = json.Unmarshal(from.top["status"], &have) // what cannot be read is written again
	fields := map[string]any{}
	isSame := have.ActiveSpec == want.ActiveSpec && have.ActiveCIDR == want.ActiveCIDR && have.ActiveGeneration == want.ActiveGeneration
	if !isSame && (want.ActiveSpec != "" || hasCopiedStatus(from, uid)) {
		fields["activeSpec"], fields["activeCIDR"], fields["activeGeneration"] = want.ActiveSpec, want.ActiveCIDR, want.ActiveGeneration
	}
	if !slices.Equal(have.FormerCIDRs, want.FormerCIDRs) {
		fields["formerCIDRs"] = want.FormerCIDRs
	}
	if !slices.Equal(have.FormerCIDRsWithoutPods, want.FormerCIDRsWithoutPods) {
		fields["formerCIDRsWithoutPods"] = want.FormerCIDRsWithoutPods
	}
	if !slices.Equal(have.RequiredFeatures, want.RequiredFeatures) {
		fields["requiredFeatures"] = want.RequiredFeatures
	}
	return fields
}

// hasCopiedStatus reports whether the status was written for an object with another UID, as after a
// restore by a backup tool.
func hasCopiedStatus(from *origin, uid string) bool {
	var status struct {
		ObservedUID string `json:"observedUID"`
	}
	_ = json.Unmarshal(from.top["status"], &status) // an object without a status has no copied one
	return status.ObservedUID != "" && status.ObservedUID != uid
}

// patch sends one merge patch that sets these fields of metadata and of status; either may be nil.
// subresource is "status", or "" for the object itself. The UID and the revision of e are the
// preconditions.
func (t poolStatus) patch(ctx context.Context, e poolEntry, subresource string, meta, status map[string]any) (poolEntry, error) {
	if meta == nil {
		meta = map[string]any{}
	}
	meta["uid"], meta["resourceVersion"] = e.UID, e.Rev
	patch := map[string]any{"metadata": meta}
	if status != nil {
		status["observedUID"] = e.UID
		patch["status"] = status
	}
	body, err := json.Marshal(patch)
	if err != nil {
		return poolEntry{}, datastore.Refused(fmt.Errorf("%s %s: encode: %w", t.codec.Kind, e.Key, err))
	}
	r := t.api.Patch(types.MergePatchType).Resource(t.resource).Name(e.Key)
	if subresource != "" {
		r = r.SubResource(subresource)
	}
	raw, err := doWrite(ctx, r.Body(body))
	if err != nil {
		return poolEntry{}, translateSubresourceError(verbPatch, t.codec.Kind, e.Key, subresource, err)
	}
	return t.decodeEntry(raw)
}

// planFinalizers returns the object's finalizers with ours replaced by want. It
// returns nil if nothing has to change.
func planFinalizers(from *origin, want []string) ([]string, error) {
	have := []string{}
	if raw, ok := from.meta["finalizers"]; ok {
		if err := json.Unmarshal(raw, &have); err != nil {
			return nil, err
		}
	}
	ours := slices.DeleteFunc(slices.Clone(have), func(f string) bool { return !v1alpha1.IsPoolFinalizer(f) })
	if slices.Equal(ours, want) {
		return nil, nil
	}
	return append(slices.DeleteFunc(have, v1alpha1.IsPoolFinalizer), want...), nil
}

// planConditions returns the conditions that an object should have: want, and the unchanged
// conditions of other writers. It returns nil if the object has them already. The time of a
// condition changes only with its status. A condition of an optional type is removed unless want has it.
func (t poolStatus) planConditions(from *origin, want []metav1.Condition, optional ...string) ([]any, error) {
	var status struct {
		Conditions []json.RawMessage `json:"conditions"`
	}
	if raw, ok := from.top["status"]; ok {
		if err := json.Unmarshal(raw, &status); err != nil {
			return nil, err
		}
	}
	now := metav1.NewTime(t.clock.Now().UTC().Truncate(time.Second))
	unchanged := 0 // the number of wanted conditions that the object has already
	removesOne := false
	want = slices.Clone(want)
	for i := range want {
		want[i].LastTransitionTime = now
	}
	out := make([]any, 0, len(status.Conditions)+len(want))
	for _, raw := range status.Conditions {
		have, err := v1alpha1.DecodeCondition(raw)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(want, func(c metav1.Condition) bool { return c.Type == have.Type })
		if i < 0 && slices.Contains(optional, have.Type) {
			removesOne = true
			continue
		}
		if i < 0 {
			out = append(out, raw) // The condition belongs to another writer.
			continue
		}
		withOldTime := want[i]
		withOldTime.LastTransitionTime = have.LastTransitionTime
		if have == withOldTime {
			unchanged++
		}
		if have.Status == withOldTime.Status && !have.LastTransitionTime.IsZero() {
			want[i] = withOldTime
		}
	}
	if unchanged == len(want) && !removesOne {
		return nil, nil
	}
	for _, c := range want {
		out = append(out, c)
	}
	return out, nil
}
