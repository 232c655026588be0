// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
)

// PodStateOf keeps a pod's identity, its requests for addresses, its addresses and whether it has
// ended.
func TestPodState(t *testing.T) {
	full := corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: "web", UID: "u1",
			Annotations: map[string]string{
				"ipam.allod.io/ipv4pools": `["blue"]`, "IPAM.allod.io/ipv4Pools": "misspelt, and refused for it", "ipam.allod.iota/x": "no",
				kubeobjects.HashKey: "h", kubeobjects.MirrorKey: "h", "kubernetes.io/config.seen": "no", "kubectl.kubernetes.io/last-applied-configuration": "no",
			},
			ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubelet"}},
		},
		Spec: corev1.PodSpec{NodeName: "node-a", HostNetwork: true},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: "10.0.0.5"}, {IP: "soon"}, {IP: "fd00::5"}},
		},
	}
	want := PodState{
		Namespace: "shop", Name: "web", HostNetwork: true,
		Meta: Meta{UID: "u1", Node: "node-a", Labels: map[string]string{}, NearMisses: []string{"ipam.allod.iota/x"}, Annotations: map[string]string{
			"ipam.allod.io/ipv4pools": `["blue"]`, "IPAM.allod.io/ipv4Pools": "misspelt, and refused for it", kubeobjects.HashKey: "h", kubeobjects.MirrorKey: "h",
		}},
		IPs: []netip.Addr{netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("fd00::5")},
	}
	if d := cmp.Diff(want, PodStateOf(&full), cmpopts.EquateComparable(netip.Addr{})); d != "" {
		t.Errorf("kept (-want +got):\n%s", d)
	}
	for phase, terminal := range map[corev1.PodPhase]bool{
		corev1.PodPending: false, corev1.PodRunning: false, corev1.PodUnknown: false, "": false, corev1.PodSucceeded: true, corev1.PodFailed: true,
	} {
		if got := PodStateOf(&corev1.Pod{Status: corev1.PodStatus{Phase: phase}}); got.Terminal != terminal || got.Deleting {
			t.Errorf("phase %q: %+v", phase, got)
		}
	}
	full.Annotations[multus.StatusKey] = `[{"interface":"net1","ips":["10.1.0.1"]}]`
	running := PodStateOf(&full)
	if full.Status.PodIPs = nil; len(running.Secondary) != 1 || len(PodStateOf(&full).Secondary) != 0 {
		t.Error("the annotation of a mirror pod must count only if a kubelet runs the pod")
	}
	if !PodStateOf(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now())}}).Deleting {
		t.Error("a pod that is being deleted does not say so")
	}
}

// Case S6: a runtime knows a static pod by the hash in its mirror pod's annotation. An empty UID
// matches no pod.
func TestIs(t *testing.T) {
	ordinary, mirror := Meta{UID: "u1"}, Meta{UID: "u2", Annotations: map[string]string{kubeobjects.HashKey: "h", kubeobjects.MirrorKey: "h"}}
	for _, tt := range []struct {
		m    Meta
		uid  string
		want bool
	}{{ordinary, "u1", true}, {ordinary, "u2", false}, {ordinary, "", false}, {mirror, "u2", true}, {mirror, "h", true}, {mirror, "", false}} {
		if got := tt.m.Is(tt.uid); got != tt.want {
			t.Errorf("%s is %q: %t", tt.m.UID, tt.uid, got)
		}
	}
}

// Without the condition, a pod may have a sandbox.
func TestPodLacksItsSandbox(t *testing.T) {
	for status, want := range map[corev1.ConditionStatus]bool{corev1.ConditionFalse: true, corev1.ConditionTrue: false, "": false} {
		conditions := []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}, {Type: corev1.PodReadyToStartContainers, Status: status}}
		if got := PodStateOf(&corev1.Pod{Status: corev1.PodStatus{Conditions: conditions}}); got.LacksSandbox != want {
			t.Errorf("%q: got %t", status, got.LacksSandbox)
		}
	}
}

// INV-1: an address is in use whatever interface the annotation names for it. Only the status speaks for eth0.
func TestPodStateKeepsEveryAnnotatedAddress(t *testing.T) {
	p := &corev1.Pod{Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.0.0.5"}}}}
	p.Annotations = map[string]string{
		multus.StatusKey: `[{"name":"pods","interface":"eth0","ips":["10.0.0.5","10.0.0.6"]},{"name":"shop/lan","ips":["10.1.0.1"]}]`,
	}
	if got, want := fmt.Sprint(PodStateOf(p).Secondary), "[{10.0.0.6  pods} {10.1.0.1  lan}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
