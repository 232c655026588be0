// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/internal/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/staticpod"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func TestLastSandboxEvent(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	const kubelet = "Failed to create pod sandbox: rpc error: code = Unknown desc = "
	const cause = `pool "tiny" is full: 7 of 7`
	event := func(uid types.UID, ago time.Duration, count int32, message string) corev1.Event {
		return corev1.Event{InvolvedObject: corev1.ObjectReference{UID: uid}, LastTimestamp: metav1.NewTime(now.Add(-ago)), Count: count, Message: message}
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: "u1", Annotations: map[string]string{staticpod.MirrorKey: "hash", staticpod.HashKey: "hash"}}}
	for _, prefix := range []string{
		"",
		kubelet + `failed to setup network for sandbox "3a59": `,
		"(combined from similar events): " + kubelet + `failed to setup network for sandbox "3a59": plugin type="ptp" failed (add): `,
		kubelet + `failed to create pod network sandbox k8s_web_shop_u1_0(af92): error adding pod shop_web to CNI network "net": plugin type="ptp" name="net" failed (add): `,
	} {
		events := []corev1.Event{event("u1", 26*time.Second, 3, prefix+cause), event("hash", time.Minute, 1, "older"), event("u0", 0, 9, "of an earlier pod")}
		want := SandboxEvent{Message: cause, Time: "2026-01-01T11:59:34Z", Age: "26s", Count: 4}
		if got := lastSandboxEvent(events, pod, now); got == nil || *got != want {
			t.Errorf("%q: %v", prefix, got)
		}
	}
	if got := lastSandboxEvent([]corev1.Event{event("u0", 0, 1, cause)}, pod, now); got != nil {
		t.Errorf("the Event of an earlier pod counts: %v", got)
	}
}

func TestInstalledNetworkIsParsed(t *testing.T) {
	text, err := install.Network{Families: []string{"IPv4", "IPv6"}}.Render()
	if err != nil {
		t.Fatal(err)
	}
	n, isReadable := parseConflist(string(text))
	r := n.request
	if !isReadable || n.err != nil || r.Network != "k8s-pod-network" || r.Num4+r.Num6 != 2 || !r.NeedGateway {
		t.Errorf("%+v", n)
	}
}

// The rehearsal succeeds in each of these cases, so only the node's state decides the result.
func TestWaitingPodCouldGetAnIPOnlyWithEvidence(t *testing.T) {
	const ptp = `{"name":"net","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`
	denied := errors.New("no permission")
	replace := func(old, with string) func(*nodeHealth) {
		return func(h *nodeHealth) { h.report.Status.CNI.Config = strings.Replace(ptp, old, with, 1) }
	}
	setCondition := func(i int, status metav1.ConditionStatus) func(*nodeHealth) {
		return func(h *nodeHealth) {
			c := &h.report.Status.Conditions[i]
			c.Status, c.Message = status, "the agent's words"
		}
	}
	for name, tc := range map[string]struct {
		plant func(*nodeHealth)
		want  string
	}{
		"healthy":           {func(*nodeHealth) {}, "could get one now (10.0.0.5"},
		"no agent pod":      {func(h *nodeHealth) { h.agent = agents.Agent{} }, "no Allod agent is running on node n1"},
		"crashing agent":    {func(h *nodeHealth) { h.agent.Running, h.agent.State = false, "CrashLoopBackOff" }, "CrashLoopBackOff"},
		"unready agent":     {func(h *nodeHealth) { h.agent.Ready = false }, "not ready"},
		"unhealthy agent":   {setCondition(0, metav1.ConditionFalse), "the agent's words"},
		"CNI problem":       {setCondition(1, metav1.ConditionFalse), "the agent's words"},
		"CNI unknown":       {setCondition(1, metav1.ConditionUnknown), "cause is unknown"},
		"missing plugins":   {func(h *nodeHealth) { h.report.Status.CNI.MissingPlugins = []string{"loopback", "ptp"} }, "loopback, ptp"},
		"other IPAM":        {replace("allod", "host-local"), "another CNI plugin"},
		"other IPAM's type": {replace(`"ptp","ipam":{"type":"allod"}`, `"macvlan","ipam":{"type":"dhcp"}`), "macvlan"},
		"invalid config":    {replace(`"allod"`, `"allod","mask":"nonsense"`), "ipam.mask"},
		"bridge":            {replace("ptp", "bridge"), "isGateway"},
		"Multus":            {replace(`"ptp","ipam":{"type":"allod"}`, `"multus-shim"`), "assumed"},
		"truncated config":  {replace("]}", ""), "assumed"},
		"outdated report":   {func(h *nodeHealth) { h.agent.UID = "newer" }, "assumed"},
		"unreadable report": {func(h *nodeHealth) { h.report, h.reportErr = nil, denied }, "assumed"},
		"unreadable agents": {func(h *nodeHealth) { h.agent, h.agentErr = agents.Agent{}, denied }, "cause is unknown"},
		"unreadable node":   {func(h *nodeHealth) { h.node, h.nodeErr = nil, denied }, "cause is unknown"},
		"node not Ready": {func(h *nodeHealth) {
			h.node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse, Message: "cni plugin not initialized"}}
		}, "cni plugin not initialized"},
	} {
		h := nodeHealth{
			name: "n1", node: &corev1.Node{}, agent: agents.Agent{Pod: "allod-1", UID: "a1", Running: true, Ready: true},
			report: &v1alpha1.NodeReport{Status: v1alpha1.NodeReportStatus{PodUID: "a1", CNI: v1alpha1.CNIReport{Config: ptp}, Conditions: []metav1.Condition{
				{Type: v1alpha1.ConditionAgentHealthy, Status: metav1.ConditionTrue}, {Type: v1alpha1.ConditionCNIConfigured, Status: metav1.ConditionTrue},
			}}},
		}
		tc.plant(&h)
		k := podCase{pod: &corev1.Pod{}, health: h, network: h.network(snapshot.Snapshot{})}
		k.add.assigned.V4 = []ipam.Assignment{{Addr: netip.MustParseAddr("10.0.0.5"), Pool: pool.Pool{Name: "v4"}}}
		e := &Explanation{Pod: view.PodRow{Namespace: "shop", Pod: "web"}}
		k.setResult(e)
		if !strings.Contains(e.Summary, tc.want) || strings.Contains(e.Summary, "could get") != (name == "healthy") {
			t.Errorf("%s: want %q in %q", name, tc.want, e.Summary)
		}
		k.s.At = k.s.At.Add(71 * time.Second)
		k.setResult(e)
		if strings.Contains(e.Summary, "could get") || strings.Contains(e.Summary, "after 71s") != (name == "healthy") {
			t.Errorf("%s, after 71s without an Event: %q", name, e.Summary)
		}
	}
}

func TestWaitingPodPointsToItsResourceClaims(t *testing.T) {
	for _, claims := range [][]corev1.PodResourceClaim{nil, {{Name: "nic"}}} {
		k := podCase{pod: &corev1.Pod{Spec: corev1.PodSpec{ResourceClaims: claims}}}
		k.pod.Namespace = "shop"
		k.health = nodeHealth{name: "n1", node: &corev1.Node{}, agent: agents.Agent{Pod: "allod-1", Running: true, Ready: true}}
		e := &Explanation{Pod: view.PodRow{Namespace: "shop", Pod: "web"}}
		k.setResult(e)
		pointsToClaims := func(f Finding) bool { return strings.Contains(f.Action, "kubectl describe resourceclaim -n shop") }
		if slices.ContainsFunc(e.Findings, pointsToClaims) != (claims != nil) {
			t.Errorf("with the claims %v: %+v", claims, e.Findings)
		}
	}
}

func TestBroadcastDependsOnTheMask(t *testing.T) {
	at := snapshot.Place{Pool: pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}}}
	at.Block.CIDR = netip.MustParsePrefix("10.0.0.0/29")
	for _, tc := range []struct {
		addr    string
		request agentapi.AddRequest
		want    int
	}{
		{"10.0.0.255", agentapi.AddRequest{}, 1},
		{"10.0.0.0", agentapi.AddRequest{}, 0},
		{"10.0.0.7", agentapi.AddRequest{}, 0},
		{"10.0.0.7", agentapi.AddRequest{BlockMask: true}, 1},
		{"10.0.0.255", agentapi.AddRequest{HostMask: true}, 0},
	} {
		at.Addr = netip.MustParseAddr(tc.addr)
		if got := (podCase{network: podNetwork{request: tc.request}}).explainBroadcast(at); len(got) != tc.want {
			t.Errorf("%s, %+v: %v", tc.addr, tc.request, got)
		}
	}
}

func TestOnlyAnExistingOwnerKeepsAStickyIP(t *testing.T) {
	for _, tc := range []struct {
		kind        string
		is          gc.Presence
		retention   block.Retention
		want, lacks string
	}{
		{block.StatefulSetKind, gc.Present, block.RetainWhenScaled, "stay after a scale-down", "will be released"},
		{block.StatefulSetKind, gc.Present, block.ReleaseWhenScaled, "Use Retain", "stay after"},
		{block.StatefulSetKind, gc.Absent, block.RetainWhenScaled, "will be released", "keeps"},
		{block.StatefulSetKind, gc.Unknown, block.RetainWhenScaled, "unknown", "keeps"},
		{block.ClaimKind, gc.Present, "", "keeps 10.0.0.5", "scale"},
		{block.ClaimKind, gc.Absent, "", "will be released", "keeps"},
	} {
		owner := block.Owner{Namespace: "shop", Pod: "db-0", Keeper: block.NewKeeper(tc.kind, "db"), Retention: tc.retention}
		at := snapshot.Place{Addr: netip.MustParseAddr("10.0.0.5"), Slot: block.Slot{State: block.Allocated, Type: block.Sticky, Handle: "h", Active: owner}}
		k := stickyCase{keepers: castWithClaims{claim: tc.is}}
		text := ""
		for _, f := range k.explainKept(agentapi.Attachment{IfName: "eth0"}, podrequest.Keeping{}, []snapshot.Place{at}) {
			text += f.What
		}
		if !strings.Contains(text, tc.want) || strings.Contains(text, tc.lacks) {
			t.Errorf("%+v: %s", tc, text)
		}
	}
}
