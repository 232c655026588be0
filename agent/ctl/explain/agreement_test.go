// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/allod/allod/agent/ctl/check"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// generatedCluster has three nodes, to which a test applies faults.
type generatedCluster struct {
	*clustertest.Server
	nodes []*clustertest.NodeObjects
}

// faults change the node n of a cluster, or the whole cluster. Those that remove an object come last.
var faults = []struct {
	name  string
	apply func(c generatedCluster, n *clustertest.NodeObjects)
}{
	{"agent crashes", func(_ generatedCluster, n *clustertest.NodeObjects) { crash(n.Agent) }},
	{"agent is unready", func(_ generatedCluster, n *clustertest.NodeObjects) { n.Agent.Status.Conditions = nil }},
	{"agent starts", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Agent.CreationTimestamp, n.Agent.Status.Conditions = metav1.Now(), nil
	}},
	{"kube-proxy crashes", func(_ generatedCluster, n *clustertest.NodeObjects) { crash(n.Proxy) }},
	{"node is down", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Node.Status.Conditions[0].Status = corev1.ConditionUnknown
	}},
	{"node is drained", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Node.Spec.Unschedulable, n.Node.Status.Conditions[0].LastTransitionTime = true, metav1.Now()
	}},
	{"node lacks its network", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Node.Status.Conditions[0].Status, n.Node.Status.Conditions[0].Message = corev1.ConditionFalse, "NetworkPluginNotReady"
	}},
	{"node has the address of n0", func(c generatedCluster, n *clustertest.NodeObjects) {
		n.Node.CreationTimestamp.Time = time.Now().Add(-time.Hour)
		n.Node.Status.Addresses[0].Address, n.Endpoint.Spec.UnderlayAddress = "172.16.0.0", "172.16.0.0"
	}},
	{"plugins are missing", func(_ generatedCluster, n *clustertest.NodeObjects) {
		failCondition(n, v1alpha1.ConditionCNIConfigured, "PluginsMissing", "Missing.")
	}},
	{"a setting is unknown", func(_ generatedCluster, n *clustertest.NodeObjects) {
		failCondition(n, v1alpha1.ConditionSettingsValid, "UnknownSetting", "Unknown.")
	}},
	{"conntrack is full", func(_ generatedCluster, n *clustertest.NodeObjects) {
		failCondition(n, "ConntrackHasRoom", "ConntrackFull", "Full.")
	}},
	{"Services fail", func(_ generatedCluster, n *clustertest.NodeObjects) {
		failCondition(n, nodecheck.ServicesReachable, "ServicesUnreachable", "No.")
	}},
	{"the disk is full", func(_ generatedCluster, n *clustertest.NodeObjects) {
		failCondition(n, "DiskHasRoom", "DiskFull", "Full.")
	}},
	{"a key is misspelt", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod","ipv4Pool":[]`, 1)
		failCondition(n, v1alpha1.ConditionCNIConfigured, "InvalidConfiguration", "Allod refuses the key ipv4Pool.")
	}},
	{"pods ask for IPv6", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod","families":["IPv6"]`, 1)
	}},
	{"pods ask for the pool tiny", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, `"allod"`, `"allod","ipv4Pools":["tiny"]`, 1)
	}},
	{"a tunnel is blocked", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Report.Status.Paths[0].Result = v1alpha1.PathTunnelBlocked
	}},
	{"a route is missing", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Report.Status.Paths[1].Result = v1alpha1.PathNoRoute
	}},
	{"ICMP is filtered", func(_ generatedCluster, n *clustertest.NodeObjects) {
		n.Report.Status.Paths[1].Result = v1alpha1.PathUnknown
	}},
	{"a pod fails", func(c generatedCluster, n *clustertest.NodeObjects) {
		c.PutWaitingPod("fails", n.Node.Name, time.Hour, sandboxFailed, "network: no")
	}},
	{"a pod has just failed on the pool tiny", func(c generatedCluster, n *clustertest.NodeObjects) {
		c.PutWaitingPod("crowded", n.Node.Name, 0, sandboxFailed, "network: pool tiny is full")
	}},
	{"a pod waits for a volume", func(c generatedCluster, n *clustertest.NodeObjects) {
		c.PutWaitingPod("volume", n.Node.Name, time.Hour, "FailedMount", "")
	}},
	{"a pod has no Event", func(c generatedCluster, n *clustertest.NodeObjects) {
		c.PutWaitingPod("silent", n.Node.Name, time.Hour, "", "")
	}},
	{"the pool tiny is full", func(c generatedCluster, _ *clustertest.NodeObjects) { c.FillTinyPool() }},
	{"the pool selects one node", func(c generatedCluster, n *clustertest.NodeObjects) {
		n.Node.Labels = map[string]string{"zone": "a"}
		c.PutPool("v4", func(s *pool.Spec) { s.NodeSelector = "zone=a" })
	}},
	{"the pool has no gateway", func(c generatedCluster, _ *clustertest.NodeObjects) {
		c.PutPool("v4", func(s *pool.Spec) { s.Gateway = pool.Gateway{} })
	}},
	{"no collector runs", func(c generatedCluster, _ *clustertest.NodeObjects) { c.PutCollector(time.Now().Add(-time.Hour)) }},
	{"no probe has a result", func(_ generatedCluster, n *clustertest.NodeObjects) { n.Report.Status.Paths = nil }},
	{"the report is missing", func(_ generatedCluster, n *clustertest.NodeObjects) { n.Report = nil }},
	{"the endpoint is missing", func(_ generatedCluster, n *clustertest.NodeObjects) { n.Endpoint = nil }},
	{"the agent is missing", func(_ generatedCluster, n *clustertest.NodeObjects) { n.Agent = nil }},
}

// noHost is a machine outside the cluster.
type noHost struct{ check.HostChecker }

func (noHost) Addresses() ([]netip.Addr, error) { return nil, nil }

func readStatus(t *testing.T, s *clustertest.Server) diagnose.HealthFacts {
	t.Helper()
	return diagnose.Reader{Store: s.Cluster, Host: noHost{}, Progress: output.NewProgress(io.Discard)}.Read(t.Context())
}

// Whatever explain calls a problem of a node or a pool, status reports about it, and the reverse. explain reads only a
// part of the cluster, so both run with their real readers.
func TestExplainAgreesWithStatus(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var c generatedCluster
		c.Server, c.nodes = clustertest.NewHealthyCluster(t, 3)
		chosen := rapid.SliceOfNDistinct(rapid.IntRange(0, len(faults)-1), 0, 5, rapid.ID).Draw(rt, "faults")
		for _, i := range slices.Sorted(slices.Values(chosen)) {
			faults[i].apply(c, c.nodes[rapid.IntRange(0, 2).Draw(rt, faults[i].name)])
		}
		c.PutNodes(c.nodes)
		facts := readStatus(t, c.Server)
		report := diagnose.Judge(facts, problem.Agent)
		for object, found := range map[string][]diagnose.Finding{
			"node/n0": report.AboutNode("n0"), "node/n1": report.AboutNode("n1"), "node/n2": report.AboutNode("n2"),
			"pool/v4": report.AboutPool("v4"), "pool/tiny": report.AboutPool("tiny"),
		} {
			var want, got, wantWaiting, gotWaiting []string
			for _, f := range found {
				if f.IsProblem() {
					want = append(want, f.Code)
				}
			}
			e := explainAsData(t, c.Server, object)
			for _, f := range e.Findings {
				isTolerated := f.Code == "PathUnknown"
				if (f.State == diagnose.Failed || f.State == diagnose.Unknown) && !isTolerated {
					got = append(got, f.Code)
				}
			}
			if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) || (len(want) > 0 && e.Findings[0].Code == "") {
				rt.Fatalf("%s: status has the problems %v, and explain %v:\n%+v", object, want, got, e)
			}
			for _, p := range facts.ListWaitingPods() {
				if "node/"+p.Node == object {
					wantWaiting = append(wantWaiting, p.Pod)
				}
			}
			for _, p := range e.WaitingPods {
				gotWaiting = append(gotWaiting, p.Pod)
			}
			if strings.HasPrefix(object, "node/") && !slices.Equal(gotWaiting, wantWaiting) {
				rt.Fatalf("%s: %v wait for status, and %v for explain", object, wantWaiting, gotWaiting)
			}
		}
	})
}

func TestStatusListsEachKindOnce(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 3)
	s.PutNodes(nodes)
	if report := diagnose.Judge(readStatus(t, s), problem.Agent); len(report.Findings) > 0 || s.TakeLists()["events"] > 0 {
		t.Errorf("a healthy cluster has findings, or its Events were read: %+v", report.Findings)
	}
	crash(nodes[0].Agent)
	nodes[1].Agent.Status.Conditions = nil
	s.PutNodes(nodes)
	s.PutWaitingPod("fails", "n2", time.Hour, sandboxFailed, "network: no")
	readStatus(t, s)
	lists := s.TakeLists()
	if slices.Max(slices.Collect(maps.Values(lists))) > 1 || lists["pods"]+lists["nodes"]+lists["events"] != 3 {
		t.Errorf("the lists are %v", lists)
	}
}

// Only the reports of the other nodes tell that a node without an agent has another pod network.
func TestExplainKnowsThatANodeMayBeLeftOut(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	s.Put(v1alpha1.FromConfig(datastore.ConfigDefaults()))
	nodes[0].Endpoint = nil
	nodes[0].Report.Status.Conditions[1].Reason = nodecheck.OtherPodNetwork
	s.PutNodes(nodes)
	other := nodes[0].Node.DeepCopy()
	other.Name, other.UID, other.Status.Addresses = "other", "other", nil
	s.Put(other)
	if found := diagnose.Judge(readStatus(t, s), problem.Agent).AboutNode("other"); len(found) > 0 {
		t.Errorf("status finds %+v", found)
	}
	if e := explainAsData(t, s, "node/other"); len(e.Findings) != 1 || e.Findings[0].Code != "" {
		t.Errorf("explain finds %+v", e)
	}
}

func TestExplainKnowsThatOtherNodesHaveKubeProxy(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	nodes[1].Proxy = nil
	s.PutNodes(nodes)
	if e := explainAsData(t, s, "node/n1"); e.Findings[0].Code != "KubeProxyMissing" {
		t.Errorf("got %+v", e)
	}
}
