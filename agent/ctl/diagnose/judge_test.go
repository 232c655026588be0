// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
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
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

var (
	now       = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	forbidden = apierrors.NewForbidden(schema.GroupResource{Resource: "things"}, "", errors.New("no"))
)

const ptpConfig = `{"name": "pods", "cniVersion": "1.0.0", "plugins": [{"type": "ptp", "ipam": {"type": "allod"}}]}`

// healthyFacts returns a healthy cluster with the nodes n1, n2 and so on. Each node probes the next one.
func healthyFacts(nodes int) HealthFacts {
	f := HealthFacts{program: problem.Agent, now: now, collector: owners.Collector{Presence: owner.Present, Leader: "gc-1_X"}}
	f.agents.value, f.reports.value = map[string]agents.Agent{}, map[string]*v1alpha1.NodeReport{}
	for i := 1; i <= nodes; i++ {
		name := fmt.Sprint("n", i)
		f.nodes.value = append(f.nodes.value, nodeFacts{name: name, labels: map[string]string{}, isReady: true})
		f.agents.value[name] = agents.Agent{Node: name, Namespace: "kube-system", Pod: "agent-" + name, UID: name, Running: true, Ready: true, Since: now}
		f.reports.value[name] = &v1alpha1.NodeReport{Status: v1alpha1.NodeReportStatus{
			Version: "v0.1.0", PodUID: name, Features: []string{v1alpha1.FeatureProbes}, CNI: v1alpha1.CNIReport{Config: ptpConfig},
			Paths: []v1alpha1.PathProbe{{Peer: fmt.Sprint("n", i%nodes+1), Via: "vxlan", Result: v1alpha1.PathOK}},
		}}
		f.tunnels.value.Tunnels = append(f.tunnels.value.Tunnels, tunnels.Row{Node: name, Tunnels: []string{"vxlan"}})
	}
	f.collectorPods.value = []agents.Agent{{Pod: "gc-1", Node: "n1", Running: true}}
	slices.SortFunc(f.nodes.value, func(a, b nodeFacts) int { return strings.Compare(a.name, b.name) })
	f.addPool("default", "10.64.0.0/16")
	return f
}

// addPool adds an active pool, and returns it for further changes.
func (f *HealthFacts) addPool(name, text string) *pool.Pool {
	cidr := netip.MustParsePrefix(text)
	s := &f.snapshot.value
	s.Pools = append(s.Pools, pool.Pool{
		Name: name, Status: pool.Status{Finalizer: true, Allocatable: true, Reason: pool.ReasonOK},
		Spec: pool.Spec{CIDR: cidr, Gateway: pool.Gateway{Addr: cidr.Addr().Next()}, VXLANMode: pool.Always, NATOutgoing: true}.WithDefaults(),
	})
	return &s.Pools[len(s.Pools)-1]
}

// addRangedPool adds the pool lan with two ranges. The first has this name and three IPs, and the second has no name
// unless the first has none.
func (f *HealthFacts) addRangedPool(name string) *pool.Pool {
	p := f.addPool("lan", "10.80.0.0/27")
	p.Spec.Ranges = []pool.AddressRange{
		{Name: name, Addresses: []pool.Interval{"10.80.0.2-10.80.0.4"}},
		{Addresses: []pool.Interval{"10.80.0.10-10.80.0.20"}},
	}
	if name == "" {
		p.Spec.Ranges[1].Name = "spare"
	}
	p.Spec = p.Spec.WithDefaults()
	return p
}

func (f *HealthFacts) defaultPool() *pool.Pool { return &f.snapshot.value.Pools[0] }

// fillPool allocates the first IPs of a pool that is one block, an hour ago. The pods have the UIDs u0, u1 and so on.
func (f *HealthFacts) fillPool(t *testing.T, p *pool.Pool, count int) {
	t.Helper()
	f.fillPoolOn(t, "eth0", p, count)
}

func (f *HealthFacts) fillPoolOn(t *testing.T, ifName string, p *pool.Pool, count int) {
	t.Helper()
	size := 1 << (32 - p.Spec.CIDR.Bits())
	object := v1alpha1.IPAMBlock{}
	object.Labels = map[string]string{"ipam.allod.io/pool": p.Name}
	object.Spec.Format, object.Spec.CIDR, object.Spec.Sequence = 1, p.Spec.CIDR.String(), "1000"
	for ordinal := 0; len(object.Spec.Slots) < count; ordinal++ {
		if ordinal != 1 { // the gateway
			object.Spec.Slots = append(object.Spec.Slots, fmt.Sprintf("%d allocated pods.c%[1]d %[1]d type=workload since=2026-12-01T11:00:00Z net=pods pod=shop/p%[1]d uid=u%[1]d cid=c%[1]d if=%s node=n1", ordinal, ifName))
		}
	}
	object.Spec.Queue = "1"
	if count+1 < size {
		object.Spec.Queue += fmt.Sprintf(",%d-%d", count+1, size-1)
	}
	b, err := object.Block()
	if err != nil || b.Counts() != (block.Counts{Allocated: count, Free: size - count}) {
		t.Fatalf("the block has %+v, error %v", b.Counts(), err)
	}
	f.snapshot.value.Blocks = append(f.snapshot.value.Blocks, snapshot.Block{Block: b})
}

func (f *HealthFacts) addPod(name, node, event string) *pendingPod {
	f.pods.value = append(f.pods.value, pendingPod{
		namespace: "shop", name: name, uid: name, node: node, since: now.Add(-26 * time.Second), eventAt: now,
		event: `Failed to create pod sandbox: rpc error: failed to setup network for sandbox "ab12": plugin type="ptp" failed (add): ` + event,
	})
	return &f.pods.value[len(f.pods.value)-1]
}

// addSlowPod adds a pod without a sandbox that has one Event.
func (f *HealthFacts) addSlowPod(age time.Duration, reason, message string) {
	pod := pendingPod{namespace: "shop", name: "slow", node: "n1", since: now.Add(-age)}
	pod.noteEvent(&corev1.Event{Reason: reason, Message: message})
	f.pods.value = append(f.pods.value, pod)
}

func (f *HealthFacts) changeAgent(node string, change func(*agents.Agent)) {
	agent := f.agents.value[node]
	change(&agent)
	f.agents.value[node] = agent
}

func (f *HealthFacts) report(node string) *v1alpha1.NodeReportStatus {
	return &f.reports.value[node].Status
}

func (f *HealthFacts) addService(class string, condition plan.Condition) *owners.Service {
	s := &owners.Service{Service: plan.Service{Namespace: "shop", Name: "web", Class: class, Created: now.Add(-time.Hour), Condition: condition}}
	f.services.value = append(f.services.value, s)
	return s
}

// judgement is a change of a healthy cluster with three nodes, and the report on it.
type judgement struct {
	change   func(*testing.T, *HealthFacts)
	healthy  bool
	parts    string   // the parts that are neither ok nor unused
	findings string   // their codes, in order
	words    []string // in the first finding
	network  string   // the end of that part's summary
}

func (tt judgement) run(t *testing.T) {
	f := healthyFacts(3)
	tt.change(t, &f)
	r := Judge(f, problem.Agent)
	var parts, codes []string
	for _, p := range r.Parts {
		if p.Name == Network && !strings.HasSuffix(p.Summary, tt.network) {
			t.Errorf("the network's summary is %q, want %q", p.Summary, tt.network)
		}
		if !slices.Contains([]State{OK, Unused}, p.State) {
			parts = append(parts, fmt.Sprintf("%s=%s", p.Name, p.State))
		}
	}
	for _, found := range r.Findings {
		codes = append(codes, found.Code)
	}
	if r.IsHealthy() != tt.healthy || strings.Join(parts, " ") != tt.parts || strings.Join(codes, " ") != tt.findings {
		t.Fatalf("healthy %t, parts %q, findings %q; want %t, %q, %q\n%+v", r.IsHealthy(), parts, codes, tt.healthy, tt.parts, tt.findings, r.Findings)
	}
	for _, word := range tt.words {
		first := r.Findings[0]
		if text := fmt.Sprint(first.Cause, first.Evidence, first.Advice(), first.Command.String()); !strings.Contains(text, word) {
			t.Errorf("the finding lacks %q: %s", word, text)
		}
	}
}

func TestJudge(t *testing.T) {
	missingPlugins := []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Status: metav1.ConditionFalse, Reason: "PluginsMissing", Message: "CNI plugins are missing: loopback."}}
	api := []foreignPod{{"shop", "api", "n3", "10.244.3.2"}}
	for name, tt := range map[string]judgement{
		"a healthy cluster": {change: func(*testing.T, *HealthFacts) {}, healthy: true},
		"an agent is missing, and the time of its end is unknown": {
			change: func(_ *testing.T, f *HealthFacts) {
				delete(f.agents.value, "n3")
				f.reports.value["n3"].CreationTimestamp.Time = now.Add(-time.Hour)
				f.tunnels.value.Tunnels[0].Blocks = []string{"10.64.0.0/26", "10.64.0.64/26"}
				older, _ := block.New(netip.MustParsePrefix("10.64.0.0/26"), block.Host("n1"), 1, now.Add(-2*time.Hour))
				newer, _ := block.New(netip.MustParsePrefix("10.64.0.64/26"), block.Host("n1"), 1, now)
				f.snapshot.value.Blocks = []snapshot.Block{{Block: older}, {Block: newer}}
				f.tunnels.value.Problems = []tunnels.Problem{{Code: "EndpointOutdated", Severity: audit.SeverityProblem, Nodes: []string{"n3"}}}
			},
			parts: "Agents=failed Network=unknown", findings: "AgentMissing", words: []string{"node n3", "11:00:00Z", "may have no route to block 10.64.0.64/26 of n1"},
		},
		"the report of an agent that does not run is ignored": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.changeAgent("n2", func(a *agents.Agent) { a.Running, a.Ready, a.State = false, false, "Init:CrashLoopBackOff" })
				f.report("n2").Conditions = missingPlugins
			},
			parts: "Agents=failed Network=unknown", findings: "AgentNotRunning", words: []string{"Init:CrashLoopBackOff", "logs agent-n2"},
		},
		"an agent is not ready and cannot say why": {
			change: func(_ *testing.T, f *HealthFacts) { f.changeAgent("n2", func(a *agents.Agent) { a.Ready = false }) },
			parts:  "Agents=failed Network=unknown", findings: "AgentNotReady", words: []string{"hangs"}, network: "2/3 paths work, 1 unproven",
		},
		"an agent that is not ready says why, but its probes do not count": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.changeAgent("n2", func(a *agents.Agent) { a.Ready = false })
				f.report("n2").Conditions, f.report("n2").Paths[0].Result = missingPlugins, v1alpha1.PathTunnelBlocked
			},
			parts: "Agents=failed Network=unknown", findings: "PluginsMissing",
		},
		"agents are being replaced": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.changeAgent("n1", func(a *agents.Agent) { a.Running, a.Ready, a.Changed = false, false, now.Add(-29*time.Second) })
				f.nodes.value[0].isReady, f.nodes.value[0].whyUnready = false, "NetworkPluginNotReady"
				f.changeAgent("n2", func(a *agents.Agent) { a.Terminating, a.Changed = true, now })
				f.changeAgent("n3", func(a *agents.Agent) { a.Changed, a.Started = now, now })
				f.report("n3").Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAgentHealthy, Status: metav1.ConditionFalse, Reason: "NotReady"}}
			},
			healthy: true, findings: "AgentStarting", words: []string{"n1, n2, n3", "29s"},
		},
		"a new agent is ready": {
			change:  func(_ *testing.T, f *HealthFacts) { f.changeAgent("n1", func(a *agents.Agent) { a.Changed = now }) },
			healthy: true,
		},
		"a new agent has crashed, and another takes too long": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.changeAgent("n1", func(a *agents.Agent) { a.Running, a.Ready, a.HasFailed, a.Changed = false, false, true, now })
				f.changeAgent("n2", func(a *agents.Agent) {
					a.Ready, a.Changed, a.Started = false, now.Add(-31*time.Second), now.Add(-31*time.Second)
				})
			},
			parts: "Agents=failed Network=unknown", findings: "AgentNotRunning AgentNotReady",
		},
		"a pod has no sandbox and no Event": {
			change:  func(_ *testing.T, f *HealthFacts) { f.addSlowPod(71*time.Second, "SuccessfulAttachVolume", "") },
			healthy: true, parts: "Pods=warning", findings: "PodsStalled", words: []string{"node n1", "71s", "may hang", "describe pod -n shop slow"},
		},
		"the runtime has given up on a sandbox": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addSlowPod(time.Hour, "FailedCreatePodSandBox", "context deadline exceeded")
			},
			healthy: true, parts: "Pods=warning", findings: "PodsStalled", words: []string{"deadline exceeded"},
		},
		"pods are new, or wait for an image or a volume": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addSlowPod(59*time.Second, "", "")
				f.addSlowPod(time.Hour, "Pulling", "")
				f.addSlowPod(time.Hour, "FailedMount", "")
				f.addSlowPod(time.Hour, "FailedCreatePodSandBox", "failed to get sandbox image: network is unreachable")
			},
			healthy: true,
		},
		"the last ADD on one host was refused an hour ago": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.isEmbedded, f.journal.value.Refusals = true, []journal.Entry{{Time: now.Add(-time.Hour), Error: "no gateway"}}
			},
			healthy: true, parts: "CNI ADDs=warning", findings: "ADDsRefused", words: []string{"no gateway"},
		},
		"a network on one host cannot use the rest of a pool": {
			change: func(t *testing.T, f *HealthFacts) {
				f.fillPool(t, f.addPool("p", "10.9.0.0/29"), 2)
				f.isEmbedded, f.journal.value.Refusals = true, []journal.Entry{{Time: now, Error: "pool p is full: 2 of 2 IPs are in use"}}
			},
			parts: "Pools=warning CNI ADDs=failed", findings: "ADDsRefused PoolFull",
		},
		"a container has ended since the pool was full": {
			change: func(t *testing.T, f *HealthFacts) {
				f.fillPool(t, f.addPool("p", "10.9.0.0/29"), 1)
				f.isEmbedded, f.journal.value.Refusals = true, []journal.Entry{{Time: now, Error: "pool p is full: 2 of 2 IPs are in use"}}
			},
			parts: "CNI ADDs=failed", findings: "ADDsRefused",
		},
		"ICMP is filtered everywhere": {
			change: func(_ *testing.T, f *HealthFacts) {
				for _, n := range f.nodes.value {
					f.report(n.name).Paths[0].Result = v1alpha1.PathUnknown
				}
			},
			healthy: true, parts: "Network=unknown", findings: "PathUnknown", network: "3 paths unproven",
		},
		"an agent has no report": {
			change: func(_ *testing.T, f *HealthFacts) { delete(f.reports.value, "n1") },
			parts:  "Agents=unknown Network=unknown", findings: "ReportMissing", words: []string{"node n1", "4 minutes"},
		},
		"the CRD of the reports is missing": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.reports = sourceOf[map[string]*v1alpha1.NodeReport](nil, apierrors.NewNotFound(schema.GroupResource{}, ""))
			},
			parts: "Agents=unknown Network=unknown", findings: "CRDMissing", words: []string{"NodeReports"},
		},
		"versions differ": {
			change:  func(_ *testing.T, f *HealthFacts) { f.report("n1").Version = "v0.2.0" },
			healthy: true, parts: "Agents=warning", findings: "VersionSkew", words: []string{"v0.1.0 on 2 nodes", "v0.2.0 on node n1"},
		},
		"a condition explains the pods of its node only": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.report("n1").Conditions = missingPlugins
				f.addPod("a", "n1", "failed to find plugin")
				f.addPod("b", "n2", "unknown annotation")
			},
			parts: "Agents=failed Pods=failed", findings: "PluginsMissing PodsWaiting", words: []string{"loopback", "On node n1: CNI", "shop/a has waited for 26s.", "kubectl -n kube-system delete pod agent-n1"},
		},
		"the runtime reads other directories": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.nodes.value[0].isReady, f.nodes.value[0].whyUnready = false, "NetworkReady=false reason:NetworkPluginNotReady"
			},
			parts: "Agents=failed", findings: "RuntimeHasNoNetwork", words: []string{"n1", "agent.cniConfDir"},
		},
		"a collector has crashed, and its Lease is still valid": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.collectorPods.value[0] = agents.Agent{Pod: "gc-1", Node: "n1", State: "CrashLoopBackOff", HasFailed: true}
			},
			parts: "Collector=failed", findings: "CollectorDown", words: []string{"gc-1: CrashLoopBackOff"},
		},
		"a collector runs, and does not renew its Lease": {
			change: func(_ *testing.T, f *HealthFacts) { f.collector = owners.Collector{Presence: owner.Absent} },
			parts:  "Collector=failed", findings: "CollectorDown", words: []string{"logs gc-1"},
		},
		"a new collector waits out an old Lease": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.collector, f.collectorPods.value[0].Started = owners.Collector{Presence: owner.Absent}, f.now
			},
			healthy: true, findings: "NoLeader",
		},
		"the Node of a running machine was deleted, and is back": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.nodes.value[0].created = f.now
				delete(f.reports.value, "n1")
			},
			healthy: true, findings: "AgentStarting",
		},
		"the leader changes": {
			change:  func(_ *testing.T, f *HealthFacts) { f.collector.Leader = "" },
			healthy: true, findings: "NoLeader",
		},
		"a pool is not active although a collector runs": {
			change: func(_ *testing.T, f *HealthFacts) { f.defaultPool().Generation++ },
			parts:  "Pools=failed", findings: "PoolNotActive",
		},
		"the only pool is full": {
			change: func(t *testing.T, f *HealthFacts) {
				f.snapshot.value.Pools = nil
				f.fillPool(t, f.addPool("tiny", "10.80.0.0/29"), 6)
			},
			parts: "Pools=failed", findings: "PoolFull", words: []string{"(6/6)", "namespace shop (6)"},
		},
		"a full pool that an error only lists as skipped": {
			change: func(t *testing.T, f *HealthFacts) {
				f.fillPool(t, f.addPool("tiny", "10.80.0.0/29"), 6)
				f.addPod("a", "n1", "pool default: no block is left; pool tiny: skipped")
			},
			parts: "Pools=warning Pods=failed", findings: "PodsWaiting PoolFull",
		},
		"a pod has the broadcast address": {
			change:  func(t *testing.T, f *HealthFacts) { f.fillPool(t, f.addPool("tiny", "10.80.0.0/29"), 7) },
			healthy: true, parts: "Pools=warning", findings: "PoolFull BroadcastInUse", words: []string{"(7/7)"},
		},
		"a pool is nearly full": {
			change:  func(t *testing.T, f *HealthFacts) { f.fillPool(t, f.addPool("small", "10.80.0.0/27"), 27) },
			healthy: true, parts: "Pools=warning", findings: "PoolNearlyFull", words: []string{"90%", "3 of 30"},
		},
		"the only range that pods get unasked is full": {
			change: func(t *testing.T, f *HealthFacts) {
				f.snapshot.value.Pools = nil
				f.fillPool(t, f.addRangedPool(""), 4)
			},
			parts: "Pools=failed", findings: "RangeFull", words: []string{"10.80.0.2-10.80.0.4 of pool lan is full (3/3)", "namespace shop (3)"},
		},
		"a range is full that pods must ask for": {
			change: func(t *testing.T, f *HealthFacts) {
				f.snapshot.value.Pools = nil
				f.fillPool(t, f.addRangedPool("shop"), 4)
			},
			healthy: true, parts: "Pools=warning", findings: "RangeFull", words: []string{"Range shop of pool lan"},
		},
		"an edit is refused": {
			change: func(_ *testing.T, f *HealthFacts) {
				p := f.defaultPool()
				p.Edit = &pool.Edit{Spec: p.Spec, Reason: pool.ReasonCIDROverlap, Message: "it would overlap pool next"}
			},
			healthy: true, parts: "Pools=warning", findings: "PoolEditPending", words: []string{"it would overlap pool next"},
		},
		"a backup has brought a range copy back": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.snapshot.value.Reservations = []pool.Reservation{{Name: pool.RangeCopyName(f.addRangedPool("shop").Name)}}
			},
			healthy: true,
		},
		"a rollback of the CRDs has removed the ranges": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.snapshot.value.Reservations = []pool.Reservation{{Name: pool.RangeCopyName(f.addRangedPool("shop").Name)}}
				f.snapshot.value.Pools[1].Spec.Ranges = nil
			},
			healthy: true, parts: "Pools=warning", findings: "RangesLost", words: []string{"allod-ranges-lan"},
		},
		"a huge IPv6 pool": {change: func(_ *testing.T, f *HealthFacts) { f.addPool("v6", "fd00::/48") }, healthy: true},
		"no pool selects a node": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.defaultPool().Spec.NodeSelector = "zone=a"
				f.nodes.value[0].labels["zone"] = "a"
			},
			parts: "Pools=failed", findings: "NoPoolForNode", words: []string{"2 nodes (n2, n3)", "zone=a"},
		},
		"pods must name their pool": {
			change:  func(_ *testing.T, f *HealthFacts) { f.defaultPool().Spec.AssignmentMode = pool.Manual },
			healthy: true, parts: "Pools=warning", findings: "NoPoolForNode",
		},
		"the only pool has a namespaceSelector": {change: func(_ *testing.T, f *HealthFacts) { f.defaultPool().Spec.NamespaceSelector = "team=a" }, healthy: true},
		"the only pool has no gateway": {
			change: func(_ *testing.T, f *HealthFacts) { f.defaultPool().Spec.Gateway = pool.Gateway{} },
			parts:  "Pools=failed", findings: "PoolWithoutGateway", words: []string{"10.64.0.1"},
		},
		"a pool of another network has no gateway": {
			change: func(_ *testing.T, f *HealthFacts) {
				p := f.addPool("storage", "10.9.0.0/24")
				p.Spec.Gateway, p.NamedBy = pool.Gateway{}, []string{"macvlan"}
			},
			healthy: true,
		},
		"the pool of a LAN is not Manual": {
			change: func(_ *testing.T, f *HealthFacts) {
				p := f.addPool("cameras", "10.9.0.0/24")
				p.Spec.VXLANMode, p.Spec.NATOutgoing = pool.Never, false
				f.snapshot.value.Config = &datastore.Config{NodeNetwork: datastore.NetworkEnabled}
			},
			healthy: true,
		},
		"a pool has no NAT": {
			change: func(t *testing.T, f *HealthFacts) {
				p := f.addPool("tiny", "10.80.0.0/29")
				p.Spec.NATOutgoing = false
				f.fillPool(t, p, 1)
			},
			healthy: true, findings: "PoolWithoutNAT", words: []string{"pool tiny", "natOutgoing"},
		},
		"the tunnel to one node is blocked": {
			change: func(_ *testing.T, f *HealthFacts) {
				for _, from := range []string{"n1", "n2"} {
					p := &f.report(from).Paths[0]
					p.Result, p.Cause, p.Remedy = v1alpha1.PathTunnelBlocked, "No answer inside the tunnel.", "Open UDP port 4789."
				}
			},
			parts: "Network=failed", findings: "PathTunnelBlocked", words: []string{"2 paths to or from node n2", "Open UDP port 4789", "ping node/n1 node/n2"},
		},
		"ICMP is filtered": {
			change:  func(_ *testing.T, f *HealthFacts) { f.report("n1").Paths[0].Result = v1alpha1.PathUnknown },
			healthy: true, parts: "Network=unknown", findings: "PathUnknown",
		},
		"a new path has no result yet": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.report("n1").Paths[0] = v1alpha1.PathProbe{Peer: "n2", Result: v1alpha1.PathUnknown, Pending: true}
			},
			healthy: true, findings: "PathUnknown",
		},
		"probes are off": {
			change:  func(_ *testing.T, f *HealthFacts) { f.report("n1").Features, f.report("n1").Paths = nil, nil },
			healthy: true, parts: "Network=unknown", findings: "ProbesOff",
		},
		"the first probes are to come": {
			change: func(_ *testing.T, f *HealthFacts) { f.report("n1").Paths = nil },
			parts:  "Network=unknown", findings: "NotProbedYet",
		},
		"WireGuard is missing": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.tunnels.value.Problems = []tunnels.Problem{{Code: "KernelFeatureMissing", Severity: audit.SeverityProblem, Nodes: []string{"n1", "n2"}, Message: problem.Plain(`run "modprobe wireguard"`)}}
			},
			parts: "Network=failed", findings: "KernelFeatureMissing", words: []string{"modprobe wireguard", "n1, n2"}, network: "VXLAN, 2 nodes have a problem",
		},
		"pods with one error are one finding": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addPod("a", "n1", "pod shop/a on node n1: there is no pool x")
				f.addPod("b", "n2", "pod shop/b on node n2: there is no pool x")
			},
			parts: "Pods=failed", findings: "PodsWaiting", words: []string{"1 other pod", "explain pod shop/a"},
		},
		"a pod has only just failed": {
			change:  func(_ *testing.T, f *HealthFacts) { f.addPod("a", "n1", "try again").since = now },
			healthy: true, parts: "Pods=warning", findings: "PodsWaiting",
		},
		"a pod got its IP after the Event, and pulls its image": {
			change: func(t *testing.T, f *HealthFacts) {
				f.fillPool(t, f.addPool("small", "10.80.0.0/27"), 1)
				f.addPod("u0", "n1", "try again").eventAt = now.Add(-2 * time.Hour)
			},
			healthy: true,
		},
		"another plugin wins on a node": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.foreignPods, f.report("n3").CNI.Config = api, ""
				f.report("n3").Conditions = []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Status: metav1.ConditionFalse, Reason: "OtherPluginPreferred", Message: "Pods do not use Allod."}}
			},
			parts: "Agents=failed Pods=failed", findings: "OtherPluginPreferred PodsOutsidePools", words: []string{"On node n3: Pods do not use Allod."},
		},
		"a pod has kept another plugin's IP": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.foreignPods, f.snapshot.value.Config = api, &datastore.Config{NodeNetwork: datastore.NetworkEnabled}
			},
			parts: "Pods=failed", findings: "PodsOutsidePools", words: []string{"node n3", "shop/api (10.244.3.2)", "without a controller", "delete pod -n shop api"},
		},
		"another plugin's IP without the node network": {
			change:  func(_ *testing.T, f *HealthFacts) { f.foreignPods = api },
			healthy: true, parts: "Pods=warning", findings: "PodsOutsidePools",
		},
		"another plugin's IP during a migration": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.foreignPods, f.isMigrating.value, f.audit.value.Problems = api, true, []view.Problem{{Code: audit.MoveUnderWay, Severity: audit.SeverityNotice}}
			},
			healthy: true, findings: "MoveUnderWay",
		},
		"Allod serves only secondary networks": {
			change:  func(_ *testing.T, f *HealthFacts) { f.foreignPods, f.report("n3").CNI.Config = api, "" },
			healthy: true,
		},
		"a pool selects no node": {
			change:  func(_ *testing.T, f *HealthFacts) { f.addPool("zoned", "10.83.0.0/24").Spec.NodeSelector = "zone=b" },
			healthy: true, parts: "Pools=warning", findings: "PoolSelectsNoNode", words: []string{"zoned", "zone=b"},
		},
		"the collector will release a leaked IP": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.audit.value.Problems = []view.Problem{{Code: audit.LeakedAddress, Severity: audit.SeverityNotice, Action: problem.Plain("nothing: the collector releases it")}}
			},
			healthy: true, findings: "LeakedAddress", words: []string{"by itself"},
		},
		"the path MTU is named once": {
			change: func(_ *testing.T, f *HealthFacts) {
				p := &f.report("n1").Paths[0]
				p.Result, p.Cause = v1alpha1.PathMTUTooSmall, "The path MTU is too small: pod packets of up to 1350 bytes pass."
			},
			parts: "Network=failed", findings: "PathMTUTooSmall", words: []string{"MTU is too small", "From n1 to n2: pod packets"},
		},
		"a Service of ours is not processed": {
			change: func(_ *testing.T, f *HealthFacts) { f.addService(config.DefaultLoadBalancerClass, plan.Condition{}) },
			parts:  "Services=failed", findings: "ServiceNotServed",
		},
		"a Service waits for a cooldown": {
			change:  func(_ *testing.T, f *HealthFacts) { f.addService("", plan.Condition{Reason: plan.AddressCooling}) },
			healthy: true, parts: "Services=warning", findings: "ServiceAddressCooling",
		},
		"Services of other controllers": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.addService("example.com/other", plan.Condition{})
				f.addService("", plan.Condition{}).OtherWriter = "cloud"
			},
			healthy: true,
		},
		"findings of check are grouped by code": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.audit.value.Problems = []view.Problem{
					{Code: audit.UsedTwice, Severity: audit.SeverityProblem, Object: "address 10.64.0.2", Subject: problem.About(problem.KindAddress, "10.64.0.2")},
					{Code: audit.AffinityPending, Severity: audit.SeverityNotice},
					{Code: audit.UsedTwice, Severity: audit.SeverityProblem, Object: "address 10.64.0.3", Subject: problem.About(problem.KindAddress, "10.64.0.3")},
				}
			},
			parts: "Records=failed", findings: "UsedTwice", words: []string{"10.64.0.2", "10.64.0.3", "allod-agent check"},
		},
		"kube-proxy's file is on the nodes": {
			change: func(_ *testing.T, f *HealthFacts) {
				f.kubeProxy.value.Pods = []corev1.Pod{{Spec: corev1.PodSpec{Containers: []corev1.Container{{Command: []string{"kube-proxy", "--config=/etc/proxy"}}}}}}
			},
			healthy: true, parts: "kube-proxy=unknown", findings: "KubeProxyUnread",
		},
		"no permission for nodes": {
			change: func(_ *testing.T, f *HealthFacts) { f.nodes = sourceOf[[]nodeFacts](nil, forbidden) },
			parts:  "Agents=unknown Pools=unknown Network=unknown", findings: "PermissionMissing",
		},
		"no permission for Events": {
			change: func(_ *testing.T, f *HealthFacts) { f.pods.err = forbidden },
			parts:  "Pods=unknown", findings: "PermissionMissing",
		},
	} {
		t.Run(name, tt.run)
	}
}

func TestSummaryCountsReadyAgentsWithAProblem(t *testing.T) {
	f := healthyFacts(3)
	for _, kind := range []string{v1alpha1.ConditionCNIConfigured, v1alpha1.ConditionSettingsValid} {
		f.report("n1").Conditions = append(f.report("n1").Conditions, metav1.Condition{Type: kind, Status: metav1.ConditionFalse})
	}
	delete(f.agents.value, "n2")
	if got := judgeAgents(f, nil).Summary; got != "2/3 ready, 1 has a problem" {
		t.Error(got)
	}
}

// An interface with a MAC reservation has asked for no IP, so it cannot ask for another one.
func TestAdviceForAReservedIP(t *testing.T) {
	for _, isReserved := range []bool{true, false} {
		event := "in use" + problem.Cause{Code: problem.AddressInUse, Subjects: []string{"10.0.0.1"}, IsReservedForMAC: isReserved}.Tag()
		found := HealthFacts{}.explainFailure(pendingPod{event: event}).complete()
		if strings.Contains(found.Next, "MAC") != isReserved || found.Reason != "AddressInUse" {
			t.Errorf("%s: got %+v", event, found)
		}
	}
}

func TestReservedIPInAnEventOfTheLastRelease(t *testing.T) {
	for by, want := range map[string]bool{"MAC address 02:00:00:00:00:01 in IPReservation vms": true, "pod annotation a": false} {
		e := ParseSandboxError("in use (requested by " + by + "; ADD net1 of container 3a59 on network lan) [allod:AddressInUse 10.0.0.1]")
		if e.Refusal.IsReservedForMAC != want {
			t.Errorf("%s: got %+v", by, e)
		}
	}
}

func TestParseSandboxError(t *testing.T) {
	const (
		cause, add = "pool tiny is full (6 of 6)", "ADD eth0 of container 3a59 on network pods)"
		runtime    = `Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox "3a59": `
		multus     = `[shop/web/u1:lan]: error adding container to network "lan": `
	)
	for message, want := range map[string]string{
		cause:              cause,
		cause + " (" + add: cause,
		cause + " [allod:PoolFull tiny full=6:tiny] (" + add:                     cause,
		cause + " (requested by pod annotation a) [allod:PoolFull tiny] (" + add: cause + " (requested by pod annotation a)",
		// The agents of 04ad5e65 end with the tag.
		cause + " (" + add + " [allod:PoolFull tiny]":                                                                                                                                cause,
		cause + " (requested by pod annotation a; " + add + " [allod:PoolFull tiny]":                                                                                                 cause + " (requested by pod annotation a)",
		runtime + `plugin type="multus" name="multus-cni-network" failed (add): ` + multus + `plugin type="macvlan" failed (add): ` + cause:                                          "network lan fails: " + cause,
		runtime + `plugin type="multus-shim" failed (add): CmdAdd (shim): CNI request failed with status 400: 'ContainerID:"3a59" ERRORED: ` + multus + cause + "\n': StdinData: {}": "network lan fails: " + cause,
	} {
		if got := ParseSandboxError(message).Summary(); got != want {
			t.Errorf("%q gives %q", message, got)
		}
	}
}

func TestHasForeignIP(t *testing.T) {
	pools := healthyFacts(1).snapshot.value.Pools
	for ip, want := range map[string]bool{"": false, "10.64.0.5": false, "10.244.3.2": true} {
		pod := &corev1.Pod{Status: corev1.PodStatus{PodIP: ip}}
		if hasForeignIP(pod, pools) != want {
			t.Errorf("%q: want %t", ip, want)
		}
		if pod.Spec.HostNetwork = true; hasForeignIP(pod, pools) {
			t.Errorf("%q counts with hostNetwork", ip)
		}
	}
}
