// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

func (f *HealthFacts) fail(node, condition, reason, message string) {
	report := f.report(node)
	report.Conditions = append(report.Conditions, metav1.Condition{Type: condition, Status: metav1.ConditionFalse, Reason: reason, Message: message})
}

// breakPath gives the one path that a node probes this result.
func (f *HealthFacts) breakPath(from string, result v1alpha1.PathResult) {
	p := &f.report(from).Paths[0]
	p.Result, p.Cause, p.Remedy = result, "No answer.", "Remedy for "+string(result)+"."
	f.reports.value[from].CreationTimestamp.Time = now.Add(-time.Minute)
}

func (f *HealthFacts) makeUnready(node string) {
	f.changeAgent(node, func(a *agents.Agent) { a.Ready = false })
}

// runProxies gives each node a running pod of kube-proxy.
func (f *HealthFacts) runProxies() {
	f.proxyPods = map[string]agents.Agent{}
	for _, n := range f.nodes.value {
		f.proxyPods[n.name] = agents.Agent{Namespace: "kube-system", Pod: "proxy-" + n.name, Running: true}
	}
}

func (f *HealthFacts) crashProxy(node string) {
	f.runProxies()
	f.proxyPods[node] = agents.Agent{Namespace: "kube-system", Pod: "proxy-" + node, State: "CrashLoopBackOff", HasFailed: true}
}

func (f *HealthFacts) addTunnelProblem(code tunnel.Reason, nodes ...string) {
	f.tunnels.value.Problems = append(f.tunnels.value.Problems, tunnels.Problem{Code: code, Severity: audit.SeverityProblem, Nodes: nodes, Message: problem.Plain("its message")})
}

// removeNode deletes the Node n3, and leaves all that outlasts it.
func (f *HealthFacts) removeNode() {
	f.nodes.value = f.nodes.value[:2]
	f.addTunnelProblem(tunnels.NodeMissing, "n3")
	f.breakPath("n2", v1alpha1.PathUnreachable)
	f.addPod("a", "n3", "no agent")
}

// joinNode makes n3 a node of this age, whose agent has not reported yet.
func (f *HealthFacts) joinNode(age time.Duration, agent agents.Agent) {
	n := &f.nodes.value[2]
	n.created, n.isReady, n.whyUnready = now.Add(-age), false, "NetworkPluginNotReady"
	agent.Pod, agent.Changed, agent.Started = "agent-n3", n.created, n.created
	f.agents.value["n3"] = agent
	delete(f.reports.value, "n3")
	f.addTunnelProblem(tunnels.NoEndpoint, "n3")
	f.addPod("a", "n3", "network is not ready")
}

// switchOff makes n3 a drained node whose kubelet has been silent for some time.
func (f *HealthFacts) switchOff(since time.Duration) {
	n := &f.nodes.value[2]
	n.isDrained, n.isDown, n.isReady, n.readySince = true, true, false, now.Add(-since)
	f.breakPath("n2", v1alpha1.PathUnreachable)
}

func (f *HealthFacts) rollOut(since time.Duration) {
	for name := range f.agents.value {
		f.changeAgent(name, func(a *agents.Agent) { a.DaemonSet, a.Revision = "allod-agent", "old" })
	}
	f.changeAgent("n1", func(a *agents.Agent) { a.Revision, a.Changed = "new", now.Add(-since) })
}

// One cause gives one finding, which lists its consequences.
func TestCausesComeBeforeConsequences(t *testing.T) {
	for name, tt := range map[string]judgement{
		"a firewall reload has removed the rules for Services and hostPorts": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.runProxies()
				f.fail("n2", "HostPortsForwarded", "HostPortRulesLost", "Delete shop/web.")
				f.fail("n2", nodecheck.ServicesReachable, "ServicesUnreachable", "Services do not work.")
			},
			parts: "Pods=failed kube-proxy=failed", findings: "HostPortRulesLost ServicesUnreachable", words: []string{"n2", "shop/web"},
		},
		"the connection tracking table is full": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.fail("n2", "ConntrackHasRoom", "ConntrackFull", "262144 of 262144 entries.")
				f.fail("n2", nodecheck.ServicesReachable, "ServicesUnreachable", "Services do not work. Restart kube-proxy.")
				f.makeUnready("n2")
				f.breakPath("n1", v1alpha1.PathUnknown)
			},
			parts: "Agents=failed Network=failed kube-proxy=failed", findings: "ConntrackFull", words: []string{"n2", "262144", "Services do not work.", "agent cannot work"},
		},
		"kube-proxy is on some nodes only": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.proxyPods = map[string]agents.Agent{"n1": {Pod: "proxy-n1", Running: true}}
				f.report("n3").Conditions = []metav1.Condition{{Type: nodecheck.ServicesReachable, Status: metav1.ConditionTrue}}
			},
			healthy: true, parts: "kube-proxy=warning", findings: "KubeProxyMissing", words: []string{"node n2"},
		},
		"kube-proxy crashes": {
			change: func(_ *testing.T, f *HealthFacts) { f.crashProxy("n3") },
			parts:  "kube-proxy=failed", findings: "KubeProxyNotRunning", words: []string{"node n3", "logs proxy-n3"},
		},
		"kube-proxy crashes, and the node has rebooted": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.crashProxy("n3")
				f.makeUnready("n3")
				f.breakPath("n2", v1alpha1.PathTunnelBlocked)
				f.addPod("a", "n3", "the API server is unreachable")
			},
			parts: "Agents=failed Network=failed Pods=failed kube-proxy=failed", findings: "KubeProxyNotRunning", words: []string{"agent cannot work on node n3", "from n2 to n3", "shop/a"},
		},
		"an agent is not ready, so its node has no tunnel": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.makeUnready("n3")
				f.breakPath("n2", v1alpha1.PathTunnelBlocked)
				f.addTunnelProblem(tunnels.EndpointOutdated, "n3")
			},
			parts: "Agents=failed Network=failed", findings: "AgentNotReady", words: []string{"from n2 to n3"},
		},
		"a stopped agent does not explain a small MTU": {
			change: func(_ *testing.T, f *HealthFacts) { f.makeUnready("n3"); f.breakPath("n2", v1alpha1.PathMTUTooSmall) },
			parts:  "Agents=failed Network=failed", findings: "AgentNotReady PathMTUTooSmall",
		},
		"a VPN's route takes the answers": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.breakPath("n1", v1alpha1.PathTunnelBlocked)
				f.breakPath("n2", v1alpha1.PathNoRoute)
			},
			parts: "Network=failed", findings: "PathNoRoute", words: []string{"from n1 to n2"},
		},
		"a node has a new IP": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addTunnelProblem(tunnels.EndpointOutdated, "n3")
				f.breakPath("n2", v1alpha1.PathUnreachable)
			},
			parts: "Network=failed", findings: "EndpointOutdated",
		},
		"a firewall against forwarded packets does not explain a blocked tunnel": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addTunnelProblem(tunnel.ForwardingBlocked, "n3")
				f.breakPath("n2", v1alpha1.PathTunnelBlocked)
			},
			parts: "Network=failed", findings: "ForwardingBlocked PathTunnelBlocked",
		},
		"a node has returned under a new name": {
			change: func(_ *testing.T, f *HealthFacts) {
				old, renamed := &f.nodes.value[1], &f.nodes.value[2]
				old.internal, old.isDown = netip.MustParseAddr("192.0.2.13"), true
				renamed.internal, renamed.created = old.internal, now.Add(-time.Hour)
				f.addTunnelProblem(tunnel.EndpointRefused, "n2", "n3")
				f.audit.value.Problems = []view.Problem{{Code: audit.OccupiedAddress, Severity: audit.SeverityProblem, Object: "address 192.0.2.13", Subject: problem.About(problem.KindAddress, "192.0.2.13")}}
			},
			parts: "Agents=failed Network=unknown", findings: "NodeRenamed", words: []string{"migrate rename-node n2 n3"},
		},
		"the token is refused": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.makeUnready("n1")
				f.makeUnready("n2")
				f.complaints = map[string]complaint{"n1": {tokenRefused, "it has expired"}}
			},
			parts: "Agents=failed Network=unknown", findings: "CredentialRefused", words: []string{"n1, n2", "it has expired", "delete pod"},
		},
		"the token is refused, and only a pod's Event can be read": {
			change: func(_ *testing.T, f *HealthFacts) { f.makeUnready("n1"); f.addPod("a", "n1", "Unauthorized") },
			parts:  "Agents=failed Network=unknown Pods=failed", findings: "AgentNotReady", words: []string{"Unauthorized"},
		},
		"only the image was upgraded": {
			change: func(_ *testing.T, f *HealthFacts) {
				clear(f.reports.value)
				f.complaints = map[string]complaint{"n1": {reportRefused, "cannot get nodereports"}}
			},
			parts: "Agents=unknown Network=unknown", findings: "PermissionDenied", words: []string{"cannot get nodereports", "chart"},
		},
		"no collector releases the blocks of a removed node, or serves a Service": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.removeNode()
				f.collector = owners.Collector{Presence: owner.Absent}
				f.audit.value.Problems = []view.Problem{{Code: audit.NodeMissing, Severity: audit.SeverityProblem, Object: "node n3", Subject: problem.AboutNode("n3")}}
				f.addService(config.DefaultLoadBalancerClass, plan.Condition{})
			},
			parts: "Collector=failed Network=failed Services=failed", findings: "CollectorDown", words: []string{"n3 was deleted", "shop/web"},
		},
		"Allod is not installed": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.snapshot.err, f.agents.value, f.collectorPods.value = apierrors.NewNotFound(schema.GroupResource{}, ""), nil, nil
			},
			parts: "Installation=failed", findings: "NotInstalled",
		},
	} {
		t.Run(name, tt.run)
	}
}

func TestEvidenceOfTheNodes(t *testing.T) {
	const misspelt = `{"name": "pods", "cniVersion": "1.0.0", "plugins": [{"type": "ptp", "ipam": {"type": "allod", "ipv4Pool": ["default"]}}]}`
	for name, tt := range map[string]judgement{
		"pods are cut off": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.fail("n3", "PodsConnected", "PodRouteLost", "Pods are cut off.")
			},
			parts: "Network=failed", findings: "PodRouteLost", network: "1 node has a problem",
		},
		"a disk is full, and a clock is wrong": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.fail("n2", "DiskHasRoom", "DiskFull", "The disk of /var/lib/allod is full.")
				f.fail("n3", "ClockInSync", "ClockSkew", "It is ahead.")
			},
			healthy: true, parts: "Agents=warning", findings: "DiskFull ClockSkew", words: []string{"n2", "/var/lib/allod"},
		},
		"a condition of a later version": {
			change: func(_ *testing.T, f *HealthFacts) { f.fail("n2", "Later", "New", "") },
			parts:  "Agents=failed", findings: "New",
		},
		"a newer agent knows more keys": {
			change:  func(_ *testing.T, f *HealthFacts) { f.report("n1").CNI.Config = misspelt },
			healthy: true,
		},
		"a node is not Ready for another reason": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.nodes.value[0].isReady, f.nodes.value[0].whyUnready = false, "PLEG is not healthy"
			},
			healthy: true, parts: "Agents=warning", findings: "NodeNotReady", words: []string{"PLEG"},
		},
		"nothing announces the IP of a Service": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addService(config.DefaultLoadBalancerClass, plan.Condition{Reason: plan.Assigned}).Shown = make([]netip.Addr, 1)
			},
			healthy: true, findings: "NoAnnouncer",
		},
		"MetalLB announces it": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addService(config.DefaultLoadBalancerClass, plan.Condition{Reason: plan.Assigned}).Shown, f.announcers = make([]netip.Addr, 1), []string{"MetalLB"}
			},
			healthy: true,
		},
		"a secondary network names a missing link": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addPod("a", "n1", `[shop/a/u1:lan]: error adding container to network "lan": Link not found`)
			},
			parts: "Pods=failed", findings: "PodsWaiting", words: []string{"n1", "network lan", "master"},
		},
		"kube-proxy does not cover the pool of a LAN that is not Manual": {
			change: func(_ *testing.T, f *HealthFacts) {
				p := f.addPool("cameras", "10.9.0.0/24")
				p.Spec.VXLANMode, p.Spec.NATOutgoing = pool.Never, false
				f.snapshot.value.Config = &datastore.Config{NodeNetwork: datastore.NetworkEnabled}
				f.kubeProxy.value.ConfigMaps = map[string]map[string]string{"kube-proxy": {"config.conf": "clusterCIDR: 10.64.0.0/16"}}
			},
			healthy: true,
		},
		"kube-proxy has not read its new settings": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.kubeProxy.value.ConfigMaps = map[string]map[string]string{"kube-proxy": {"config.conf": "clusterCIDR: 10.64.0.0/16"}}
				f.kubeProxy.value.changed = now
				f.runProxies()
			},
			healthy: true, findings: "KubeProxyOutdated",
		},
	} {
		t.Run(name, tt.run)
	}
}

func TestKubeProxyIsOKOnlyWithEvidence(t *testing.T) {
	f := healthyFacts(3)
	f.kubeProxy.value.ConfigMaps = map[string]map[string]string{"kube-proxy": {"config.conf": "clusterCIDR: 10.64.0.0/16"}}
	for _, want := range []State{Unused, OK} {
		if p := Judge(f, problem.Agent).Parts[7]; p.Name != KubeProxy || p.State != want {
			t.Errorf("got %+v, want %s", p, want)
		}
		f.report("n1").Conditions = []metav1.Condition{{Type: nodecheck.ServicesReachable, Status: metav1.ConditionTrue}}
	}
}

// Each operation is a note within its time, and a failure after it or after a crash.
func TestOrdinaryOperations(t *testing.T) {
	for name, tt := range map[string]judgement{
		"a node joins, and pulls the image": {
			change: func(_ *testing.T, f *HealthFacts) { f.joinNode(119*time.Second, agents.Agent{}) }, healthy: true, findings: "AgentStarting", words: []string{"shop/a"},
		},
		"its agent waits for kube-proxy": {
			change: func(_ *testing.T, f *HealthFacts) { f.joinNode(119*time.Second, agents.Agent{Running: true}) }, healthy: true, findings: "AgentStarting",
		},
		"its pod is not created yet": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.joinNode(time.Second, agents.Agent{})
				delete(f.agents.value, "n3")
			}, healthy: true, findings: "AgentStarting",
		},
		"it takes too long": {
			change: func(_ *testing.T, f *HealthFacts) { f.joinNode(2*time.Minute, agents.Agent{}) }, parts: "Agents=failed Network=unknown Pods=failed", findings: "AgentNotRunning",
		},
		"its agent crashes": {
			change: func(_ *testing.T, f *HealthFacts) { f.joinNode(time.Second, agents.Agent{HasFailed: true}) }, parts: "Agents=failed Network=unknown Pods=failed", findings: "AgentNotRunning",
		},
		"its agent is ready before its endpoint and its probes": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.changeAgent("n3", func(a *agents.Agent) { a.Started = now })
				f.addTunnelProblem(tunnels.NoEndpoint, "n3")
				f.report("n3").Paths = nil
			},
			healthy: true, findings: "NoEndpoint NotProbedYet",
		},
		"a pod has not tried again since its node became Ready": {
			change: func(_ *testing.T, f *HealthFacts) { f.addPod("a", "n3", "network is not ready: NetworkPluginNotReady") }, healthy: true,
		},
		"a sticky pod, whose record is old, pulls its image": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addPod("a", "n1", "try again").noteEvent(&corev1.Event{Reason: "Pulling", LastTimestamp: metav1.NewTime(now)})
			},
			healthy: true,
		},
		"a pod got its IP in the second of its Event": {
			change: func(t *testing.T, f *HealthFacts) {
				f.fillPool(t, f.addPool("small", "10.80.0.0/27"), 1)
				f.addPod("u0", "n1", "try again").eventAt = now.Add(-time.Hour)
			},
			healthy: true,
		},
		"a rollout is between two pods": {
			change: func(_ *testing.T, f *HealthFacts) {
				delete(f.agents.value, "n2")
				f.agentStops = map[string]time.Time{"n2": now.Add(-14 * time.Second)}
			},
			healthy: true, findings: "AgentStarting",
		},
		"no next pod comes": {
			change: func(_ *testing.T, f *HealthFacts) {
				delete(f.agents.value, "n2")
				f.agentStops = map[string]time.Time{"n2": now.Add(-15 * time.Second)}
			},
			parts: "Agents=failed Network=unknown", findings: "AgentMissing",
		},
		"a rollout is between two nodes": {change: func(_ *testing.T, f *HealthFacts) { f.rollOut(time.Minute) }, healthy: true, findings: "RolloutUnfinished"},
		"it has stopped":                 {change: func(_ *testing.T, f *HealthFacts) { f.rollOut(time.Hour) }, healthy: true, parts: "Agents=warning", findings: "RolloutUnfinished"},
		"kube-proxy is being replaced": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.runProxies()
				f.proxyPods["n2"] = agents.Agent{Pod: "proxy", Changed: now}
				f.fail("n2", nodecheck.ServicesReachable, "ServicesUnreachable", "")
			},
			healthy: true,
		},
		"a drained node has just stopped answering": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.nodes.value[2].isDrained = true
				f.breakPath("n2", v1alpha1.PathUnreachable)
			}, healthy: true, findings: "NodeLeaving",
		},
		"another node has": {
			change: func(_ *testing.T, f *HealthFacts) { f.breakPath("n2", v1alpha1.PathUnreachable) }, parts: "Network=failed", findings: "PathUnreachable",
		},
		"a drained node is off": {change: func(_ *testing.T, f *HealthFacts) { f.switchOff(9 * time.Minute) }, healthy: true, findings: "NodeLeaving"},
		"it stays off":          {change: func(_ *testing.T, f *HealthFacts) { f.switchOff(10 * time.Minute) }, parts: "Agents=unknown Network=unknown", findings: "NodeUnreachable"},
		"its Node is deleted":   {change: func(_ *testing.T, f *HealthFacts) { f.removeNode() }, healthy: true, findings: "NodeMissing", network: "1/1 paths work"},
		"its blocks stay": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.removeNode()
				f.nodeRemovals = map[string]time.Time{"n3": now.Add(-10 * time.Minute)}
			},
			parts: "Network=failed", findings: "NodeMissing",
		},
	} {
		t.Run(name, tt.run)
	}
}

func TestAllButARemovedNodeIsAwaited(t *testing.T) {
	for code, change := range map[string]func(*HealthFacts){
		"AgentStarting":     func(f *HealthFacts) { f.joinNode(time.Second, agents.Agent{}) },
		"RolloutUnfinished": func(f *HealthFacts) { f.rollOut(time.Hour) },
		"NodeMissing":       (*HealthFacts).removeNode,
	} {
		f := healthyFacts(3)
		change(&f)
		if found := Judge(f, problem.Agent).Findings[0]; found.Code != code || found.IsAwaited != (code != "NodeMissing") {
			t.Errorf("got %+v, want %s", found, code)
		}
	}
}

func TestThousandsOfBrokenNodesGiveFewFindings(t *testing.T) {
	f := healthyFacts(5000)
	for _, n := range f.nodes.value {
		f.breakPath(n.name, v1alpha1.PathTunnelBlocked)
		f.addPod("on-"+n.name, n.name, "no route on node "+n.name)
	}
	r := Judge(f, problem.Agent)
	if len(r.Findings) != 2 || len(r.Findings[0].Nodes) != 5000 || len(r.Findings[0].Cause+r.Findings[1].Cause) > 300 {
		t.Errorf("got %d findings, the first with %d nodes", len(r.Findings), len(r.Findings[0].Nodes))
	}
}

func TestListTunnels(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*HealthFacts)
		paths  int
		want   string // the severity of each problem, and the codes of the further findings
	}{
		"healthy":              {func(*HealthFacts) {}, 3, ""},
		"a blocked path":       {func(f *HealthFacts) { f.breakPath("n1", v1alpha1.PathTunnelBlocked) }, 3, "PathTunnelBlocked"},
		"an outdated report":   {func(f *HealthFacts) { f.breakPath("n1", v1alpha1.PathTunnelBlocked); f.report("n1").PodUID = "earlier" }, 2, ""},
		"a stopped agent":      {func(f *HealthFacts) { f.breakPath("n1", v1alpha1.PathTunnelBlocked); delete(f.agents.value, "n2") }, 2, "AgentMissing"},
		"a removed node":       {(*HealthFacts).removeNode, 1, "notice"},
		"a node that joins":    {func(f *HealthFacts) { f.joinNode(time.Second, agents.Agent{}) }, 2, "notice AgentStarting"},
		"a node that fails to": {func(f *HealthFacts) { f.joinNode(time.Hour, agents.Agent{}) }, 2, "problem AgentNotRunning"},
	} {
		f := healthyFacts(3)
		f.hasNetwork = true
		tt.change(&f)
		l, more := f.ListTunnels(problem.Agent)
		var got []string
		for _, p := range l.Problems {
			got = append(got, string(p.Severity))
		}
		for _, found := range more {
			got = append(got, found.Code)
		}
		if len(l.Paths) != tt.paths || strings.Join(got, " ") != tt.want {
			t.Errorf("%s: %d paths and %q, want %d and %q", name, len(l.Paths), got, tt.paths, tt.want)
		}
	}
}

func TestHosts(t *testing.T) {
	for name, tt := range map[string]judgement{
		"a pool is outside the podSubnets of Talos": {
			change: func(_ *testing.T, f *HealthFacts) {
				seen := newInventory(nil)
				seen.addNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}})
				seen.addNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n2"}, Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{OSImage: "Talos (v1.14.0)"}}})
				for _, pod := range [][2]string{{"kube-system", "10.244.0.0/16"}, {"shop", "0.0.0.0/0"}} {
					manager := corev1.Container{Command: []string{"kube-controller-manager", "--cluster-cidr=" + pod[1]}}
					seen.addPod(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: pod[0]}, Spec: corev1.PodSpec{Containers: []corev1.Container{manager}}})
				}
				var read HealthFacts
				read.takeInventory(seen, nil, nil)
				f.cluster = read.cluster
			},
			healthy: true, parts: "Pools=warning", findings: "OutsidePodSubnets", words: []string{"10.244.0.0/16"},
		},
		"Flannel has left its rules": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.fail("n2", "PodIPsPreserved", "FlannelLeftovers", "Flush the chain.")
			},
			parts: "Network=failed", findings: "FlannelLeftovers", words: []string{"n2", "Flush the chain."},
		},
	} {
		t.Run(name, tt.run)
	}
}

func TestUserCannotDateTheRemovalOfANode(t *testing.T) {
	f := HealthFacts{nodeRemovals: map[string]time.Time{}}
	for _, namespace := range []string{"default", "shop"} {
		f.newEventReader()(&corev1.Event{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, CreationTimestamp: metav1.NewTime(now)}, LastTimestamp: metav1.NewTime(now.Add(-time.Hour)),
			Reason: "RemovingNode", InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: namespace},
		})
	}
	if len(f.nodeRemovals) != 1 || !f.nodeRemovals["default"].Equal(now) {
		t.Errorf("the removals are %v", f.nodeRemovals)
	}
}
