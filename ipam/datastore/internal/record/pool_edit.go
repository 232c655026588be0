// SPDX-License-Identifier: Apache-2.0

package record

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"slices"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/pool"
)

// ConditionEditPending is present while activation refuses a [pool.Edit].
const ConditionEditPending = "EditPending"

// formatEdits adds to the status the last active spec of p, and why its edit is not in effect.
func formatEdits(status *PoolStatus, p pool.Pool) {
	for _, cidr := range p.FormerCIDRs {
		status.FormerCIDRs = append(status.FormerCIDRs, cidr.String())
		if slices.Contains(p.FormerCIDRsWithoutPods, cidr) {
			status.FormerCIDRsWithoutPods = append(status.FormerCIDRsWithoutPods, cidr.String())
		}
	}
	status.RequiredFeatures = slices.Clone(p.Features)
	if p.IsSpecRecorded {
		active := p.Spec
		active.Disabled = false
		text, _ := json.Marshal(formatSpec(active)) // it has only strings, numbers and booleans
		status.ActiveSpec, status.ActiveCIDR, status.ActiveGeneration = string(text), active.CIDR.String(), p.Status.ObservedGeneration
	}
	if e := p.Edit; e != nil && e.Reason != "" {
		status.Conditions = append(status.Conditions, Condition{
			Type: ConditionEditPending, Status: ConditionTrue, Reason: e.Reason, Message: e.Message, ObservedGeneration: e.Generation,
		})
	}
}

// parseEdits completes p, which has the written spec, from the status. If that spec is an edit of
// the last active one, it becomes p.Edit, and p is the pool as it was activated.
func parseEdits(p *pool.Pool, status PoolStatus) {
	for _, text := range status.FormerCIDRs {
		cidr, err := netip.ParsePrefix(text)
		if err != nil {
			continue
		}
		p.FormerCIDRs = append(p.FormerCIDRs, cidr)
		if slices.Contains(status.FormerCIDRsWithoutPods, text) {
			p.FormerCIDRsWithoutPods = append(p.FormerCIDRsWithoutPods, cidr)
		}
	}
	p.Features = slices.Clone(status.RequiredFeatures)

	var stored PoolSpec
	if status.ActiveSpec == "" || json.Unmarshal([]byte(status.ActiveSpec), &stored) != nil {
		return
	}
	active, err := stored.parse()
	if err != nil {
		return
	}
	active.Disabled = p.Spec.Disabled

	i := slices.IndexFunc(status.Conditions, func(c Condition) bool { return c.Type == ConditionEditPending })
	replacesRefusedEdit := i >= 0 && p.Generation != p.Status.ObservedGeneration // so that taking it back stops no ADD
	inEffect := active
	if status.ActiveGeneration != p.Status.ObservedGeneration { // The status may be for a new gateway that activeSpec lacks.
		inEffect.Gateway = p.Spec.Gateway
	}
	if activation.IsEdit(inEffect, p.Spec) || replacesRefusedEdit {
		p.Edit = &pool.Edit{Spec: p.Spec, Generation: p.Generation}
		if i >= 0 && status.Conditions[i].ObservedGeneration == p.Generation {
			p.Edit.Reason, p.Edit.Message = status.Conditions[i].Reason, status.Conditions[i].Message
		}
		p.Spec, p.Generation = active, p.Status.ObservedGeneration
	}
	p.IsSpecRecorded = status.ActiveGeneration == p.Status.ObservedGeneration && reflect.DeepEqual(active, p.Spec)
}
