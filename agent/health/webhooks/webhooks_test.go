// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"errors"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// Each case changes a webhook that fails closed, and matches everything.
func TestBlocksAddresses(t *testing.T) {
	const all = `rules: [{apiGroups: ["*"], apiVersions: ["*"], resources: ["*"], operations: [CREATE, UPDATE]}]`
	for change, want := range map[string]bool{
		`namespaceSelector: {matchLabels: {a: b}}`:                                   true,
		`rules: [{resources: ["*/*"]}]`:                                              true, // Kyverno with a policy for every kind
		`failurePolicy: Fail`:                                                        true,
		`objectSelector: {matchLabels: {ipam.allod.io/pool: lan}}`:                   true,
		`objectSelector: {matchExpressions: [{key: a, operator: Later}]}`:            true,
		`rules: [{operations: [CREATE]}]`:                                            true,
		`rules: [{operations: [UPDATE]}]`:                                            true,
		`rules: [{scope: Cluster}]`:                                                  true,
		`rules: [{scope: "*"}]`:                                                      true,
		`rules: [{apiVersions: [v1alpha1]}]`:                                         true,
		`rules: [{resources: ["ipamblocks/*"]}]`:                                     true,
		`rules: [{resources: [blockaffinities]}]`:                                    true,
		`rules: [{resources: [addressspaceblocks]}]`:                                 true,
		`rules: [{resources: [addressspaceaffinities]}]`:                             true,
		`rules: [{resources: [tunnelendpoints]}]`:                                    true,
		`rules: [{apiGroups: [ipam.allod.io], resources: [ipamblocks]}]`:             true,
		`objectSelector: {matchExpressions: [{key: skip, operator: DoesNotExist}]}`:  true,
		`matchConditions: [expression: "request.resource.group == 'ipam.allod.io'"]`: true,
		`matchConditions: [expression: "request.resource.group!='ipam.allod.io'"]`:   false,
		`failurePolicy: Ignore`:                                                      false, // Gatekeeper's main webhooks
		`rules: [{apiGroups: [""], resources: [namespaces]}]`:                        false, // its check of labels
		`rules: [{apiGroups: [kyverno.io]}]`:                                         false, // Kyverno's check of policies
		`rules: [{resources: [ippools, "*/status"]}]`:                                false,
		`rules: [{apiVersions: [v1]}]`:                                               false,
		`rules: [{operations: [DELETE]}]`:                                            false,
		`rules: [{scope: Namespaced}]`:                                               false,
		`objectSelector: {matchLabels: {check: me}}`:                                 false,
	} {
		var w admissionv1.ValidatingWebhook
		if err := errors.Join(yaml.Unmarshal([]byte(all), &w), yaml.Unmarshal([]byte(change), &w)); err != nil || blocksAddresses(w) != want {
			t.Errorf("%s: want %t (%v)", change, want, err)
		}
	}
}

func TestOnlyPodsThatNeedAllodCanDeadlock(t *testing.T) {
	always, never := func(*corev1.Pod) bool { return true }, func(*corev1.Pod) bool { return false }
	var w Webhook
	if w.CanDeadlock(always) {
		t.Error("a webhook outside the cluster")
	}
	if w.ClientConfig.Service = new(admissionv1.ServiceReference); !w.CanDeadlock(always) || w.CanDeadlock(never) || w.IsDown() {
		t.Error("a webhook without pods")
	}
	if w.Pods = []corev1.Pod{{}, {Spec: corev1.PodSpec{HostNetwork: true}}}; w.CanDeadlock(always) || !w.IsDown() {
		t.Error("a webhook with an unready pod on the host's network")
	}
}

func TestOneReadyPodKeepsAWebhookUp(t *testing.T) {
	for ready, want := range map[corev1.ConditionStatus]bool{corev1.ConditionTrue: false, corev1.ConditionFalse: true} {
		w := Webhook{Pods: make([]corev1.Pod, 2)}
		w.Pods[1].Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue}, {Type: corev1.PodReady, Status: ready}}
		if w.IsDown() != want {
			t.Errorf("Ready is %s: want %t", ready, want)
		}
	}
}
