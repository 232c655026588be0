// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// explain runs that command, and fails the test unless it succeeds and fits 120 columns. The result has all
// words on one line, so that a test does not depend on where a sentence is wrapped.
func (o *operator) explain(format string, args ...any) result {
	o.t.Helper()
	r := o.run("", strings.Fields("explain --verbose "+fmt.Sprintf(format, args...))...).ends(0)
	for line := range strings.Lines(r.out) {
		if len([]rune(line)) > 121 && !strings.Contains(format, "-o json") {
			o.t.Errorf("wider than 120 columns: %s", line)
		}
	}
	return r.onOneLine()
}

// onOneLine returns the result with single blanks between all words of its output.
func (r result) onOneLine() result {
	r.out = strings.Join(strings.Fields(r.out), " ")
	return r
}

// startsWith fails the test unless the output starts with text.
func (r result) startsWith(text string) result {
	r.t.Helper()
	if !strings.HasPrefix(r.out, text) {
		r.t.Errorf("%q is not the start of\n%s", text, r.out)
	}
	return r
}

// reportingAgent is the pod of a node agent, and the report that it publishes.
type reportingAgent struct {
	block.Owner
	v1alpha1.NodeReportStatus
}

// startReportingAgent makes the running pod of an agent, and a healthy report with the default network.
func startReportingAgent(t testing.TB, node string) *reportingAgent {
	t.Helper()
	a := &reportingAgent{Owner: start(t, node, "allod-"+node, func(p *corev1.Pod) {
		p.Labels = map[string]string{"app.kubernetes.io/name": "allod", "app.kubernetes.io/component": "node"}
		p.Spec.HostNetwork = true
	})}
	const running = `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}], "containerStatuses": [{"name": "c", "state": {"running": {}}}]}}`
	_, err := server.Core().CoreV1().Pods(namespace).Patch(t.Context(), a.Pod, types.MergePatchType, []byte(running), metav1.PatchOptions{}, "status")
	must(t, err)
	a.Version, a.NodeReportStatus.PodUID = "v9.9.9", a.Owner.PodUID
	for _, condition := range []string{v1alpha1.ConditionAgentHealthy, v1alpha1.ConditionCNIConfigured} {
		a.Conditions = append(a.Conditions, metav1.Condition{Type: condition, Status: metav1.ConditionTrue, Reason: "OK", LastTransitionTime: metav1.Now()})
	}
	a.useNetwork(t, "ptp", `"type": "allod"`)
	t.Cleanup(func() {
		must(t, raw.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).Delete(context.Background(), node, deleteNow))
	})
	return a
}

func (a *reportingAgent) useNetwork(t testing.TB, plugin, ipamSection string) {
	t.Helper()
	a.CNI.Config = fmt.Sprintf(`{"name": "net", "cniVersion": "1.0.0", "plugins": [{"type": %q, "ipam": {%s}}, {"type": "portmap"}]}`, plugin, ipamSection)
	a.publish(t)
}

func (a *reportingAgent) publish(t testing.TB) {
	t.Helper()
	text, err := json.Marshal(v1alpha1.NodeReport{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindNodeReport},
		ObjectMeta: metav1.ObjectMeta{Name: a.Node}, Status: a.NodeReportStatus,
	})
	must(t, err)
	must(t, server.Apply(t.Context(), text))
}

// failSandbox writes the Event with which a kubelet reports a failed ADD.
func failSandbox(t testing.TB, o block.Owner, count int32, cause string) {
	t.Helper()
	_, err := server.Core().CoreV1().Events(namespace).Create(t.Context(), &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{GenerateName: o.Pod},
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: namespace, Name: o.Pod, UID: types.UID(o.PodUID)},
		Reason:         "FailedCreatePodSandBox", Type: corev1.EventTypeWarning, Count: count, LastTimestamp: metav1.NewTime(time.Now().Add(-5 * time.Hour)),
		Message: `Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox "3a59": plugin type="ptp" failed (add): ` + cause,
	}, metav1.CreateOptions{})
	must(t, err)
}

func withAnnotation(key, value string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Annotations = map[string]string{key: value} }
}

// explain shows the addresses of each pod, or the reason why it has none and the remedy. It
// never writes (INV-12).
func TestExplain(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/29, blockSize: 29, gateway: 10.64.0.1") + poolManifest("blue", `cidr: 10.65.0.0/24, gateway: first, nodeSelector: color == blue`) +
		poolManifest("named", "cidr: 10.66.0.0/24, gateway: first, assignmentMode: Manual")).ends(0)
	annotated := func(key, value string) func(*corev1.Pod) { return withAnnotation("ipam.allod.io/"+key, value) }
	startReportingAgent(t, "node-a")
	web := start(t, "node-a", "web")
	mine := add(t, web, 1)[0].Addr
	report(t, web, corev1.PodRunning, mine)
	waits := start(t, "node-a", "waits")
	blue := start(t, "node-a", "blue", annotated("ipv4pools", `["blue"]`))
	start(t, "node-a", "static", annotated("ipAddrs", `["10.66.0.9"]`))
	// These pods do not wait for an IP on node-a.
	start(t, "node-a", "host", func(p *corev1.Pod) { p.Spec.HostNetwork = true })
	start(t, "", "new")
	report(t, start(t, "node-a", "done"), corev1.PodSucceeded)
	thief := start(t, "node-b", "thief")
	report(t, thief, corev1.PodRunning, mine)
	two := start(t, "node-b", "two")
	report(t, two, corev1.PodRunning, netip.MustParseAddr("172.17.0.2"))
	gone := start(t, "node-b", "gone")
	left := add(t, gone, 1)[0].Addr
	vanish(t, gone)

	lease(t, "gc-1", lasting)
	through, p := o.through(nil)
	explain := func(name string, says ...string) result {
		t.Helper()
		return through.explain("pod shop/%s", name).startsWith("Pod shop/"+name+" ").ends(0, says...)
	}
	explain("web", "has the IP "+mine.String()+" from pool v4.", "shop/web on node node-a, Running", "no natOutgoing", "no tunnel").lacks("broadcast")
	explain("waits", "could get one now (10.64.0.", "network net, plugin ptp, IPv4", "v4 is eligible", "named is not eligible").lacks("assumed")
	explain("static", "could get one now (10.66.0.9", "named is eligible").lacks("v4 is", "blue")
	explain("blue", "has no IP address: ", `ipam.allod.io/ipv4pools: ["blue"]`, "blue is not eligible", "color == blue")
	explain("thief", "has a problem with", mine.String(), "shop/web")
	explain("two", "172.17.0.2, which comes from another CNI plugin")
	add(t, two, 1)
	explain("two", "172.17.0.2 from another CNI plugin, and also has")
	del(t, two)
	explain("gone", "does not exist, but still has the IP "+left.String(), "shop/gone, Gone", "who-has "+left.String()+" --at")
	add(t, start(t, "node-a", "more"), 5)
	explain("waits", "has no IP address: pool v4 is full", "explain pool v4").lacks("could get")
	failSandbox(t, waits, 1, "pool v4 is full")
	failSandbox(t, blue, 1, "no eligible IP pool: pool blue")
	through.explain("pool v4").startsWith("Pool v4 is full").ends(0, "1 pod is waiting for an IP address: shop/waits")
	through.explain("node node-a").startsWith("Node node-a has").ends(0, "v4 is full", "shop/waits has waited", "shop/blue has waited")
	if _, writes := p.take(); len(writes) > 0 {
		t.Errorf("it writes: %q", writes)
	}
}

// explain rehearses with the network configuration of the pod's node, and never promises an IP that the node
// would refuse.
func TestExplainStuckPod(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, gateway: 10.64.0.1") + poolManifest("bare", "cidr: 10.82.0.0/24, assignmentMode: Manual, podNetwork: true")).ends(0)
	agent := startReportingAgent(t, "node-a")
	web := start(t, "node-a", "web", withAnnotation("cni.projectcalico.org/ipv4pools", `["v4"]`))
	failSandbox(t, web, 4, "the cause")
	failSandbox(t, block.Owner{Pod: "web", PodUID: "earlier"}, 1, "of an earlier pod")
	o.explain("pod shop/web").ends(0, "could get one now", "(5h ago, 4 times): the cause", "ignores the annotation cni.projectcalico.org/ipv4pools").
		lacks("rpc error", "earlier pod")
	o.explain("pod shop/web -o json").ends(0, `"count": 4`, `"summary": "Pod shop/web`, `"plugin": "ptp"`)
	isStuck := func(says ...string) {
		t.Helper()
		o.explain("pod shop/web").startsWith("Pod shop/web has no IP address").ends(0, says...).lacks("could get")
	}

	agent.useNetwork(t, "ptp", `"type": "allod", "families": ["IPv4", "IPv6"]`)
	isStuck("no IPv6 pool", "ALLOD_FAMILIES")
	o.explain("node node-a").ends(0, "no IPv6 pool")
	agent.useNetwork(t, "ptp", `"type": "allod", "ipv4Pools": ["bare"]`)
	isStuck("bare is not eligible", "spec.gateway")
	o.explain("pool bare").ends(0, "no gateway", "shop/web")
	agent.useNetwork(t, "macvlan", `"type": "allod", "ipv4Pools": ["bare"]`)
	o.explain("pod shop/web").ends(0, "could get one now (10.82.0.")
	healthy := agent.Conditions[1]
	agent.Conditions[1].Status, agent.Conditions[1].Reason, agent.Conditions[1].Message = metav1.ConditionFalse, "PluginsMissing", "Two are missing."
	agent.CNI.MissingPlugins = []string{"loopback", "ptp"}
	agent.useNetwork(t, "ptp", `"type": "allod"`)
	isStuck("Two are missing", "missing plugins: loopback, ptp")

	agent.CNI.MissingPlugins, agent.Conditions[1] = nil, healthy
	must(t, server.Apply(t.Context(), []byte(poolManifest("late", "cidr: 10.83.0.0/24, gateway: 10.83.0.1"))))
	agent.useNetwork(t, "ptp", `"type": "allod", "ipv4Pools": ["late"]`)
	isStuck("pool late is not active, because no collector")
	o.explain("pool late").startsWith("No collector runs").ends(0, "Pool late is not active", "shop/web")

	for resource, says := range map[string]string{"events": "Event is unknown", "nodereports": "assumed", "nodes": "unknown"} {
		rules := slices.DeleteFunc(granted(t), func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, resource) })
		limited := account(t, "no-"+resource, rules)
		limited.explain("pod shop/web").ends(0, says, resource).lacks("could get")
		limited.explain("node node-a").lacks("is healthy")
		limited.explain("pool v4").startsWith("Pool v4 is active")
	}

	vanish(t, agent.Owner)
	isStuck("no agent runs on node node-a", "outdated", "assumed")
}

func TestExplainNodeAndPool(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: 10.64.0.1, natOutgoing: true") +
		poolManifest("blue", "cidr: 10.65.0.0/24, gateway: first, nodeSelector: color=blue") + poolManifest("v6", "cidr: 'fd00::/48'") +
		apiserver.Manifest(v1alpha1.KindReservation, "printers", "reservedCIDRs: [10.64.0.8/30, 10.99.0.0/24]")).ends(0)
	a, b := startReportingAgent(t, "node-a"), startReportingAgent(t, "node-b")
	web := start(t, "node-a", "web")
	broadcast := netip.MustParseAddr("10.64.0.255")
	lib, _ := library(t)
	_, err := lib.Attach(t.Context(), ipam.AttachRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: "node-a"}, Use: pool.UseWorkload, Owner: web}, Addrs: []netip.Addr{broadcast},
	})
	must(t, err)
	o.explain("node node-a").startsWith("Node node-a is healthy").
		ends(0, "version v9.9.9", "CNIConfigured=True", "v4 is eligible", "color=blue", "does not ask for IPv6", "10.64.0.240/28 from pool v4: 1 in use")
	report(t, web, corev1.PodRunning, broadcast)

	blocked := v1alpha1.PathProbe{Via: "vxlan", Result: v1alpha1.PathTunnelBlocked, Cause: "no answer inside the tunnel", Remedy: "Open UDP 4789."}
	b.Paths = []v1alpha1.PathProbe{blocked, {Peer: "node-c", Via: "vxlan", Result: v1alpha1.PathNoRoute}}
	b.Paths[0].Peer = "node-a"
	b.publish(t)
	o.explain("no/node-a").startsWith("Node node-a has a problem").ends(0, "node-b to node-a", "Open UDP 4789").lacks("node-c")
	o.explain("node node-a -o json").ends(0, `"from": "node-b"`, `"result": "TunnelBlocked"`)
	a.Paths = []v1alpha1.PathProbe{blocked}
	a.Paths[0].Peer = "node-b"
	a.publish(t)
	o.explain("pod shop/web").ends(0, "10.64.0.255 is the broadcast address of pool v4", "node-a to node-b", "Open UDP 4789").lacks("no natOutgoing")
	vanish(t, b.Owner)
	o.explain("node node-a").lacks("4789") // the report of node-b is outdated, and the other direction only a consequence
	o.explain("node node-b").ends(0, "no agent runs", "node-a to node-b").lacks("4789", "v9.9.9")

	o.explain("ippool/v4").startsWith("Pool v4 is active: 1 of 250 IPs").
		ends(0, "Gateway: 10.64.0.1", "natOutgoing true", "no tunnel", "2 of 2 nodes", "printers: 10.64.0.8/30", "by namespace: shop (1)").lacks("10.99.")
	o.explain("pool blue").ends(0, "matches no node", "0 of 2 nodes")
	o.explain("pool v6 -o json").ends(0, `"status": "OK"`, `"total": 2`)
	must(t, server.Apply(t.Context(), []byte(poolManifest("over", "cidr: 10.64.0.0/25"))))
	o.explain("pool over").ends(0, "Pool over is not active", "10.64.0.0/24 of pool v4")
}

func TestExplainFollowsKubectl(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0)
	start(t, "node-a", "web")
	o.explain("pod web").startsWith("Pod default/web does not exist")
	config, err := clientcmd.LoadFromFile(o.kubeconfig)
	must(t, err)
	config.Contexts[config.CurrentContext].Namespace = namespace
	must(t, clientcmd.WriteToFile(*config, o.kubeconfig))
	o.explain("po/web").startsWith("Pod shop/web has no IP")
	o.explain("pods web -n till").startsWith("Pod till/web does not exist")

	for typed, want := range map[string]string{
		"n": "node", "pod w": "web", "po/": "po/web", "pod shop/": "shop/web", "no ": "node-a", "ippool ": "v4", "-n till pod ": "",
	} {
		args := append([]string{"__complete", "explain", "--kubeconfig", o.kubeconfig}, strings.Split(typed, " ")...)
		out, err := exec.CommandContext(t.Context(), agentPath, args...).Output()
		must(t, err)
		if names, _, _ := strings.Cut(string(out), ":"); strings.TrimSpace(names) != want {
			t.Errorf("%q completes to %q, want %q", typed, names, want)
		}
	}
}

// Every command works without the permission to read pods and nodes. It names the missing
// permission and the unknown facts, and releases nothing.
func TestNoRightToPods(t *testing.T) {
	admin := administrator(t)
	var rules []rbacv1.PolicyRule
	for _, r := range granted(t) {
		if r.APIGroups[0] == v1alpha1.Group {
			rules = append(rules, r)
		}
	}
	o := account(t, "blind", rules)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0, "ippool/v4 is not active and assigns no IP addresses: NotAdmitted") // pods may have its addresses
	admin.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0)
	web := start(t, "node-a", "web")
	a := add(t, web, 1)[0].Addr
	vanish(t, web)
	const nodes, pods = "needs the verb list on nodes", "needs the verb get on pods"
	o.run("", "check").ends(0, "0 problems", "Not checked", nodes)
	o.run("", "who-has", a.String()).ends(0, "shop/web", "Not released: it is unknown whether the pod exists", pods)
	o.explain("pod shop/web").ends(0, a.String(), pods)
	o.explain("node node-a").ends(0, "unknown", "the verb list on pods").lacks("is healthy")
	o.run("", "release", a.String()).ends(1, "nothing was changed", pods)
}
