// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const unenforcedNodes = "ipam_network_policy_unenforced_nodes"

// reportEnforcer writes the report of a node whose pods use ptp and Allod. condition has the status, reason and
// message of NetworkPolicyEnforced, or is empty.
func (c *cluster) reportEnforcer(t *testing.T, node, condition string) {
	t.Helper()
	if condition != "" {
		condition = fmt.Sprintf("{type: %s, lastTransitionTime: %q, %s}", v1alpha1.ConditionNetworkPolicyEnforced, time.Now().Format(time.RFC3339), condition)
	}
	must(t, c.server.Apply(t.Context(), fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s}, status: {cni: {config: %q}, conditions: [%s]}}",
		v1alpha1.APIVersion, v1alpha1.KindNodeReport, node, `{"plugins": [{"type": "ptp", "ipam": {"type": "allod"}}]}`, condition)))
}

func (c *cluster) denyAll(t *testing.T, name string) {
	t.Helper()
	must(t, c.server.Apply(t.Context(), fmt.Appendf(nil,
		"{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: %s, namespace: kube-public}, spec: {podSelector: {}}}", name)))
}

func TestUnenforcedPolicies(t *testing.T) {
	t.Parallel()
	const works = `status: "True", reason: OK, message: ""`
	c := newCluster(t)
	for _, node := range []string{"node-a", "node-b"} {
		c.node(t, node)
		c.reportEnforcer(t, node, "")
	}
	r := c.start(t, "only")
	c.only = r
	r.awaitLeading()
	calls, err := os.ReadFile(r.calls)
	must(t, err)
	if strings.Contains(string(calls), "nodereports") {
		t.Error("the NodeReports are read although no policy exists")
	}

	c.denyAll(t, "first")
	if text := c.awaitEvent(t, "first", "NotEnforced", 1); !strings.Contains(text, "networkPolicy.enabled") {
		t.Errorf("the Event says %q", text)
	}
	r.awaitMetric(unenforcedNodes, "2")

	c.apply(t, v1alpha1.KindConfiguration, datastore.DefaultConfig, "networkPolicyEnforcer: kube-router")
	r.awaitMetric(unenforcedNodes, "0")
	c.reportEnforcer(t, "node-a", works)
	c.reportEnforcer(t, "node-b", `status: "False", reason: KernelUnsupported, message: "Load the module nft_queue."`)
	c.denyAll(t, "second")
	c.apply(t, v1alpha1.KindConfiguration, datastore.DefaultConfig, `networkPolicyEnforcer: ""`)
	if text := c.awaitEvent(t, "second", "NotEnforced", 1); !strings.Contains(text, "node node-b: Load the module nft_queue.") {
		t.Errorf("the Event says %q", text)
	}
	r.awaitMetric(unenforcedNodes, "1")

	c.reportEnforcer(t, "node-b", works)
	c.awaitEvent(t, "second", "Enforced", 1)
	r.awaitMetric(unenforcedNodes, "0")
	rightsOf(t, r) // fails if a call was forbidden
}

// With the role of an older version the collector says what it cannot check, and does its other work.
func TestPoliciesWithoutPermission(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	roles := c.core.RbacV1().ClusterRoles()
	role, err := roles.Get(t.Context(), "allod-gc", metav1.GetOptions{})
	must(t, err)
	role.Rules = slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, "networkpolicies") })
	_, err = roles.Update(t.Context(), role, metav1.UpdateOptions{})
	must(t, err)
	must(t, c.server.AwaitRoles(t.Context()))

	r := c.start(t, "only")
	c.only = r
	c.apply(t, v1alpha1.KindPool, "plain", "cidr: 10.1.0.0/24")
	c.awaitPool(t, "plain", "is active", isActive)
	c.await(t, "the collector is ready, and has logged and counted the failure", func() bool {
		code, _, _ := r.Get(t.Context(), "/readyz")
		failures := r.metric(`ipam_gc_failures_total{op="check that NetworkPolicies are enforced"}`)
		return code == 200 && failures != "" && failures != "0" && strings.Contains(r.Log(), "list and watch on networkpolicies")
	}, r.Log)
}
