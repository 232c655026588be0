// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// A pod that was deleted by force from a node that is not Ready may still run. Its address
// stays until the node is Ready again, is marked as out of service, or is deleted.
func TestDeadNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	r := c.start(t, "only", "--release-workers", "2")
	c.only = r
	c.apply(t, v1alpha1.KindPool, "v4", "cidr: 10.4.0.0/24")
	c.awaitConditions(t, "v4", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	force := func(node string) {
		t.Helper()
		pod := "on-" + node
		c.pod(t, node, pod, "v4")
		must(t, c.server.DeletePod(t.Context(), "default", pod))
	}
	left := func(want ...string) {
		t.Helper()
		holders := func() []string { return slices.Sorted(maps.Values(c.held(t, "v4"))) }
		c.await(t, fmt.Sprintf("%q are left", want), func() bool { return slices.Equal(holders(), want) }, func() string {
			return fmt.Sprintf("%q\n%s", holders(), r.Log())
		})
	}
	for n, is := range map[string]corev1.ConditionStatus{
		"back": corev1.ConditionFalse, // its container runtime is down
		"gone": corev1.ConditionUnknown, "off": corev1.ConditionUnknown,
	} {
		c.node(t, n)
		c.ready(t, n, is)
		force(n)
	}
	c.node(t, "up")
	force("up") // deleted last, and its address is released
	left("on-back", "on-gone", "on-off")

	off, err := c.core.CoreV1().Nodes().Get(t.Context(), "off", metav1.GetOptions{})
	must(t, err)
	off.Spec.Taints = append(off.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
	_, err = c.core.CoreV1().Nodes().Update(t.Context(), off, metav1.UpdateOptions{})
	must(t, err)
	must(t, c.core.CoreV1().Nodes().Delete(t.Context(), "gone", metav1.DeleteOptions{}))
	c.ready(t, "back", corev1.ConditionTrue)
	left()
	for node, reason := range map[string]string{"off": "NodeOutOfService", "gone": "NodeGone", "back": "OwnerGone", "up": "OwnerGone"} {
		c.await(t, "the log says "+reason+" of the address on node "+node, func() bool {
			return r.runs > 1 || slices.ContainsFunc(strings.Split(r.Log(), "\n"), func(line string) bool {
				return strings.Contains(line, "reason="+reason+" ") && strings.Contains(line, " pod=on-"+node+" ")
			})
		}, r.Log)
	}
	if n := c.claims(t, "off"); n != 1 {
		t.Errorf("the node that is off has %d claims, want its one", n)
	}
}

// ready sets the condition Ready of a node. The kubelet does this, or Kubernetes if the kubelet
// is silent.
func (c *cluster) ready(t *testing.T, node string, is corev1.ConditionStatus) {
	t.Helper()
	n, err := c.core.CoreV1().Nodes().Get(t.Context(), node, metav1.GetOptions{})
	must(t, err)
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: is}}
	_, err = c.core.CoreV1().Nodes().UpdateStatus(t.Context(), n, metav1.UpdateOptions{})
	must(t, err)
}
