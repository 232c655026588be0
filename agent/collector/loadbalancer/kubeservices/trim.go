// SPDX-License-Identifier: Apache-2.0

package kubeservices

import (
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/pool"
)

// origin is the part of a Service that a write of its status needs.
type origin struct {
	status corev1.ServiceStatus
	managers
}

// Trim returns the part of a Service that decides about its addresses.
func Trim(o *corev1.Service) plan.Service {
	by := managersOf(o)
	s := plan.Service{
		Namespace: o.Namespace, Name: o.Name, UID: string(o.UID), Version: o.ResourceVersion,
		Created: o.CreationTimestamp.Time, Deleting: o.DeletionTimestamp != nil,
		Restored: o.Labels[plan.RestoredLabel] != "", Annotations: map[string]string{}, Labels: o.Labels,
		LoadBalancer: o.Spec.Type == corev1.ServiceTypeLoadBalancer, LoadBalancerIP: o.Spec.LoadBalancerIP,
		Local: o.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal, Selector: labels.Set(o.Spec.Selector).String(),
		PrefersBoth: o.Spec.IPFamilyPolicy != nil && *o.Spec.IPFamilyPolicy == corev1.IPFamilyPolicyPreferDualStack,
		Origin:      origin{o.Status, by},
	}
	if class := o.Spec.LoadBalancerClass; class != nil {
		s.Class = *class
	}
	for key, value := range o.Annotations {
		if plan.Reads(key) {
			s.Annotations[key] = value
		}
	}
	for _, f := range o.Spec.IPFamilies {
		s.Families = append(s.Families, families[f])
	}
	for _, p := range o.Spec.Ports {
		s.Ports = append(s.Ports, fmt.Sprintf("%s/%d", p.Protocol, p.Port))
	}
	slices.Sort(s.Ports)
	s.ExternalIPs = kube.ParseServiceIPs(o.Spec.ExternalIPs...)
	for _, in := range o.Status.LoadBalancer.Ingress {
		s.OtherWriter = by.otherIngressManager
		s.Shown = append(s.Shown, kube.ParseServiceIPs(in.IP)...)
	}
	if c := meta.FindStatusCondition(o.Status.Conditions, plan.ConditionType); c != nil {
		s.Condition = plan.Condition{Reason: plan.Reason(c.Reason), Message: c.Message}
	}
	return s
}

var families = map[corev1.IPFamily]pool.Family{corev1.IPv4Protocol: pool.V4, corev1.IPv6Protocol: pool.V6}

// managers says which field managers have the two fields that we write: the ingress list and our condition.
type managers struct {
	weManageIngress, weManageCondition bool
	otherIngressManager                string
	otherManagesCondition              bool
}

func managersOf(o *corev1.Service) (by managers) {
	if len(o.ManagedFields) == 0 { // the API server gives all fields of such an object to this manager
		return managers{otherIngressManager: "before-first-apply", otherManagesCondition: true}
	}
	for _, m := range o.ManagedFields {
		var fields struct {
			Status struct {
				Conditions   map[string]struct{} `json:"f:conditions"`
				LoadBalancer map[string]struct{} `json:"f:loadBalancer"`
			} `json:"f:status"`
		}
		if m.FieldsV1 == nil || json.Unmarshal(m.FieldsV1.GetRawBytes(), &fields) != nil {
			continue // the API server still refuses a write that conflicts
		}
		_, ingress := fields.Status.LoadBalancer["f:ingress"]
		_, condition := fields.Status.Conditions[`k:{"type":"`+plan.ConditionType+`"}`]
		if m.Manager == fieldManager {
			by.weManageIngress = by.weManageIngress || ingress
			by.weManageCondition = by.weManageCondition || condition
			continue
		}
		if ingress {
			by.otherIngressManager = m.Manager
		}
		by.otherManagesCondition = by.otherManagesCondition || condition
	}
	return by
}
