// SPDX-License-Identifier: Apache-2.0

// Package webhooks finds the admission webhooks that can keep a cluster down: such a webhook's pod needs an address, and
// the write of that address needs the webhook. No namespace selector helps, because Allod's records have no namespace.
package webhooks

import (
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Code is the code of the finding, in preflight and in status.
const Code = "WebhookCanDeadlock"

// Webhook is a webhook without whose answer no pod gets an address.
type Webhook struct {
	Resource, Configuration string
	admissionv1.ValidatingWebhook
	Pods []corev1.Pod // behind its Service
}

const exemption = `request.resource.group != "` + v1alpha1.Group + `"`

// isExemption knows only the advised condition, because Allod cannot evaluate CEL.
func isExemption(c admissionv1.MatchCondition) bool {
	normalize := func(text string) string { return strings.ReplaceAll(strings.Join(strings.Fields(text), ""), "'", `"`) }
	return normalize(c.Expression) == normalize(exemption)
}

// blocksAddresses reports whether the writes of an ADD fail while a webhook is down.
func blocksAddresses(w admissionv1.ValidatingWebhook) bool {
	if w.FailurePolicy != nil && *w.FailurePolicy == admissionv1.Ignore {
		return false
	}
	return maySelectRecords(w.ObjectSelector) && slices.ContainsFunc(w.Rules, matchesRecords) && !slices.ContainsFunc(w.MatchConditions, isExemption)
}

// maySelectRecords is false for a selector that needs a label of another program.
func maySelectRecords(s *metav1.LabelSelector) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return true
	}
	requirements, _ := selector.Requirements()
	return !slices.ContainsFunc(requirements, func(r labels.Requirement) bool {
		return !strings.HasPrefix(r.Key(), v1alpha1.Group+"/") && !r.Matches(labels.Set{})
	})
}

func matchesRecords(r admissionv1.RuleWithOperations) bool {
	resources := []string{"*/*"}
	for _, kind := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity, v1alpha1.KindTunnelEndpoint} {
		name := v1alpha1.Resource(kind).Resource
		resources = append(resources, name, name+"/*")
	}
	return (r.Scope == nil || *r.Scope != admissionv1.NamespacedScope) && hasAny(r.Operations, admissionv1.Create, admissionv1.Update) &&
		hasAny(r.APIGroups, v1alpha1.Group) && hasAny(r.APIVersions, v1alpha1.GroupVersion.Version) && hasAny(r.Resources, resources...)
}

func hasAny[T ~string](listed []T, wanted ...T) bool {
	return slices.ContainsFunc(listed, func(entry T) bool { return entry == "*" || slices.Contains(wanted, entry) })
}

// CanDeadlock reports whether the webhook runs in pods that all need Allod. While it has no pod, an ordinary one stands in.
func (w Webhook) CanDeadlock(needsAllod func(*corev1.Pod) bool) bool {
	pods := w.Pods
	if len(pods) == 0 {
		pods = []corev1.Pod{{}}
	}
	return w.ClientConfig.Service != nil && !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Spec.HostNetwork || !needsAllod(&p) })
}

// IsDown reports whether the webhook has pods, and none of them is Ready.
func (w Webhook) IsDown() bool {
	isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	return len(w.Pods) > 0 && !slices.ContainsFunc(w.Pods, func(p corev1.Pod) bool { return slices.ContainsFunc(p.Status.Conditions, isReady) })
}

// Describe says what a webhook that CanDeadlock does to the cluster.
func (w Webhook) Describe() string {
	var unless string
	if len(w.MatchConditions) > 0 {
		unless = ", unless its matchConditions exempt them"
	}
	return fmt.Sprintf("The webhook %s of %s fails closed and intercepts Allod's writes%s. Once its pods are down, as after a power cut, neither they nor other pods get an IP.",
		w.Name, w.Configuration, unless)
}

// Exempt returns the command that takes Allod's objects out of the webhook. No webhook sees that request.
func (w Webhook) Exempt() problem.Command {
	patch := fmt.Sprintf(`{"webhooks":[{"name":%q,"matchConditions":[{"name":"exempt-allod","expression":%q}]}]}`, w.Name, exemption)
	return problem.KubectlCommand("patch "+w.Resource+"."+admissionv1.GroupName+" %s -p '"+patch+"'", w.Configuration)
}
