// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// awaitReport waits until the conditions of the node's report have these reasons, and returns the report.
func (a *agent) awaitReport(reasons map[string]string) (report v1alpha1.NodeReport) {
	a.t.Helper()
	fixture.Await(a.t, fmt.Sprint("the report has the reasons ", reasons), func() bool {
		o, err := a.c.kinds.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).Get(a.t.Context(), a.name, metav1.GetOptions{})
		if err != nil {
			return false
		}
		report = v1alpha1.NodeReport{}
		must(a.t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &report))
		for name, reason := range reasons {
			if c := meta.FindStatusCondition(report.Status.Conditions, name); c == nil || c.Reason != reason {
				return false
			}
		}
		return true
	}, func() string { return fmt.Sprintf("%+v", report.Status) })
	return report
}

func (a *agent) reportCalls() []call {
	return slices.DeleteFunc(a.log.all(a.t), func(c call) bool { return !c.isForReport() })
}

// The report appears, follows a change, and is not written again by pods or by a restart of the agent.
func TestNodeReport(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	confDir, binDir := t.TempDir(), t.TempDir()
	conflist := `{"name": "pods", "cniVersion": "1.0.0", "plugins": [{"type": "ptp", "token": "secret", "ipam": {"type": "allod"}}]}`
	must(t, os.WriteFile(filepath.Join(confDir, "10-allod.conflist"), []byte(conflist), 0o600))
	must(t, os.WriteFile(filepath.Join(binDir, "allod"), nil, 0o700))
	t.Setenv("ALLOD_MUT", "1300")
	a := n.startAgent("--pod-uid", "uid-1", "--cni-conf-dir", confDir, "--cni-bin-dir", binDir)

	report := a.awaitReport(map[string]string{
		v1alpha1.ConditionAgentHealthy: "OK", v1alpha1.ConditionCNIConfigured: "PluginsMissing", v1alpha1.ConditionSettingsValid: "UnknownSetting",
	})
	node, err := c.core.CoreV1().Nodes().Get(t.Context(), n.name, metav1.GetOptions{})
	must(t, err)
	if owners := report.OwnerReferences; len(owners) != 1 || owners[0].UID != node.UID {
		t.Errorf("owners %+v, want the Node %s", owners, node.UID)
	}
	status := report.Status
	if status.Version == "" || status.PodUID != "uid-1" || !slices.Equal(status.CNI.MissingPlugins, []string{"loopback", "ptp"}) {
		t.Errorf("status %+v", status)
	}
	if !strings.Contains(status.CNI.Config, `"ptp"`) || strings.Contains(status.CNI.Config, "secret") {
		t.Errorf("configuration %s, want the plugin without its other fields", status.CNI.Config)
	}
	wantWords(t, "the message", meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionSettingsValid).Message, "ALLOD_MUT", "ALLOD_MTU")
	_, metrics := a.get("/metrics")
	wantWords(t, "/metrics", metrics, `ipam_node_condition_failed{condition="CNIConfigured"} 1`, `ipam_node_condition_failed{condition="AgentHealthy"} 0`)

	for _, name := range status.CNI.MissingPlugins {
		must(t, os.WriteFile(filepath.Join(binDir, name), nil, 0o700))
	}
	healthy := a.awaitReport(map[string]string{v1alpha1.ConditionCNIConfigured: "OK"})

	pod := n.pod("web")
	n.add(n.conf(nil, nil), pod)
	n.ok("DEL", n.conf(nil, nil), pod)
	a.kill()
	before := len(a.reportCalls())
	a.start()
	fixture.Await(t, "the new agent has read its report", func() bool { return len(a.reportCalls()) > before }, a.logged)
	a.awaitPods()
	if now := a.awaitReport(map[string]string{v1alpha1.ConditionAgentHealthy: "OK"}); now.ResourceVersion != healthy.ResourceVersion {
		t.Errorf("an unchanged report was written again: %+v", a.reportCalls())
	}
	for _, verb := range []string{"get", "create", "update"} {
		if !needs(a.reportCalls(), "nodereports", verb) {
			t.Errorf("the manifest grants %s on nodereports, but no call needed it", verb)
		}
	}
}

// After an upgrade of the image alone, the agent may not write its report. It warns, and serves pods.
func TestNodeReportForbidden(t *testing.T) {
	t.Cleanup(func() { must(t, shared.ApplyFile(context.Background(), agentRBACFile())) })
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	give := n.withholdFrom("allod-agent", agentRBACFile(), right{"ipam.allod.io", "nodereports", "get"})
	a := n.newAgent()
	a.log.mayLack = true
	a.start()
	a.awaitReady()
	fixture.Await(t, "the agent warns", func() bool { return strings.Contains(a.logged(), "refuses the NodeReport") }, a.logged)
	a.awaitPods() // It ends only if the agent itself serves an ADD.
	a.awaitReady()
	give()
	a.awaitReport(map[string]string{v1alpha1.ConditionAgentHealthy: "OK"})
}
