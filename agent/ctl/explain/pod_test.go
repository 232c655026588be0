// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func TestLastSandboxEvent(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	const kubelet = "Failed to create pod sandbox: rpc error: code = Unknown desc = "
	const cause = `pool "tiny" is full: 7 of 7`
	event := func(uid types.UID, ago time.Duration, count int32, message string) corev1.Event {
		return corev1.Event{Reason: sandboxFailed, InvolvedObject: corev1.ObjectReference{UID: uid}, LastTimestamp: metav1.NewTime(now.Add(-ago)), Count: count, Message: message}
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: "u1", Annotations: map[string]string{kubeobjects.MirrorKey: "hash", kubeobjects.HashKey: "hash"}}}
	for _, prefix := range []string{
		"",
		kubelet + `failed to setup network for sandbox "3a59": `,
		"(combined from similar events): " + kubelet + `failed to setup network for sandbox "3a59": plugin type="ptp" failed (add): `,
		kubelet + `failed to create pod network sandbox k8s_web_shop_u1_0(af92): error adding pod shop_web to CNI network "net": plugin type="ptp" name="net" failed (add): `,
	} {
		events := []corev1.Event{event("u1", 26*time.Second, 3, prefix+cause), event("hash", time.Minute, 1, "older"), event("u0", 0, 9, "of an earlier pod")}
		want := SandboxEvent{Message: cause, Time: "2026-01-01T11:59:34Z", Age: "26s", Count: 4}
		if got := lastSandboxEvent(selectEventsOf(pod, events), now); got == nil || *got != want {
			t.Errorf("%q: %v", prefix, got)
		}
	}
	if got := lastSandboxEvent(selectEventsOf(pod, []corev1.Event{event("u0", 0, 1, cause)}), now); got != nil {
		t.Errorf("the Event of an earlier pod counts: %v", got)
	}
}

// The rehearsal succeeds in each of these cases, so only the node's state decides the result.
func TestWaitingPodCouldGetAnIPOnlyWithEvidence(t *testing.T) {
	type node = clustertest.NodeObjects
	replace := func(old, with string) func(*node) {
		return func(n *node) { n.Report.Status.CNI.Config = strings.Replace(clustertest.PodNetwork, old, with, 1) }
	}
	setCondition := func(i int, status metav1.ConditionStatus) func(*node) {
		return func(n *node) {
			c := &n.Report.Status.Conditions[i]
			c.Status, c.Reason, c.Message = status, "NotReady", "the agent's words"
		}
	}
	for name, tc := range map[string]struct {
		plant   func(*node)
		refused string
		want    string
	}{
		"healthy":           {plant: func(*node) {}, want: "could get one now (10.64.0.1"},
		"no agent pod":      {plant: func(n *node) { n.Agent = nil }, want: "no agent runs on node n0"},
		"crashing agent":    {plant: func(n *node) { crash(n.Agent) }, want: "CrashLoopBackOff"},
		"unready agent":     {plant: func(n *node) { n.Agent.Status.Conditions = nil }, want: "not ready"},
		"unhealthy agent":   {plant: setCondition(0, metav1.ConditionFalse), want: "he agent's words"},
		"CNI problem":       {plant: setCondition(1, metav1.ConditionFalse), want: "he agent's words"},
		"CNI unknown":       {plant: setCondition(1, metav1.ConditionUnknown), want: "cause is unknown"},
		"other IPAM":        {plant: replace("allod", "host-local"), want: "another CNI plugin"},
		"other IPAM's type": {plant: replace(`"ptp","ipam":{"type":"allod"}`, `"macvlan","ipam":{"type":"dhcp"}`), want: "macvlan"},
		"invalid config": {plant: func(n *node) {
			replace(`"allod"`, `"allod","mask":"nonsense"`)(n)
			failCondition(n, v1alpha1.ConditionCNIConfigured, "InvalidConfiguration", "Allod refuses ipam.mask.")
		}, want: "ipam.mask"},
		"Multus":            {plant: replace(`"ptp","ipam":{"type":"allod"}`, `"multus-shim"`), want: "assumed"},
		"truncated config":  {plant: replace("]}", ""), want: "assumed"},
		"outdated report":   {plant: func(n *node) { n.Agent.UID = "newer" }, want: "assumed"},
		"unreadable report": {plant: func(*node) {}, refused: "nodereports", want: "assumed"},
		"node not Ready": {plant: func(n *node) {
			n.Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse, Message: "PLEG is not healthy"}}
		}, want: "PLEG is not healthy"},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		tc.plant(nodes[0])
		s.PutNodes(nodes)
		s.Refuse(tc.refused)
		s.PutWaitingPod("new", "n0", 0, "", "")
		if got := explainAsData(t, s, "pod/new").Summary; !strings.Contains(got, tc.want) || strings.Contains(got, "could get") != (name == "healthy") {
			t.Errorf("%s: want %q in %q", name, tc.want, got)
		}
		s.PutWaitingPod("new", "n0", time.Hour, "", "")
		if got := explainAsData(t, s, "pod/new").Summary; strings.Contains(got, "could get") || strings.Contains(got, "may hang") != (name == "healthy") {
			t.Errorf("%s, after an hour without an Event: %q", name, got)
		}
	}
}

// The rehearsal succeeds, and a cause that it cannot see must not be guessed.
func TestWaitingPodShowsItsLastWarning(t *testing.T) {
	const message = "words of the kubelet"
	for reason, isShown := range map[string]bool{"FailedMount": true, "FailedPrepareDynamicResources": true, sandboxFailed: true, "FailedScheduling": false} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		s.PutNodes(nodes)
		s.PutWaitingPod("new", "n0", time.Hour, reason, message)
		e := explainAsData(t, s, "pod/new")
		if strings.Contains(e.Summary, message) != isShown || (isShown && e.Findings[0].Action != "") {
			t.Errorf("%s: %+v", reason, e.Findings)
		}
	}
}

func TestSandboxFailureDoesNotHideALaterWarning(t *testing.T) {
	k := podCase{pod: &corev1.Pod{}, warning: []Finding{{What: "volume not found"}}}
	k.health.IsBeside = true
	e := &Explanation{Event: &SandboxEvent{Message: "no route to host"}}
	k.concludeWaiting(e)
	if got := fmt.Sprint(e.Findings); !strings.Contains(got, "not found") || !strings.Contains(got, "route to host") {
		t.Errorf("got %s", got)
	}
}

func TestOldSandboxFailureExplainsNothing(t *testing.T) {
	var k podCase
	k.s.At = time.Now()
	for age, want := range map[time.Duration]int{time.Minute: 1, time.Hour: 0} {
		if got := k.explainRecentEvent(&SandboxEvent{Time: k.s.At.Add(-age).Format(time.RFC3339)}); len(got) != want {
			t.Errorf("after %s: %+v", age, got)
		}
	}
}

func TestForeignPodGetsNoCommandForAnotherPod(t *testing.T) {
	k := podCase{pod: &corev1.Pod{}}
	k.health.found = []diagnose.Finding{{Code: "PodsOutsidePools", Cause: "Two pods.", Command: problem.KubectlCommand("delete pod other")}}
	e := &Explanation{}
	if k.concludeForeign(e, "has another plugin's IP"); len(e.Findings) == 0 || e.Findings[0].Command != (problem.Command{}) {
		t.Errorf("got %+v", e.Findings)
	}
}

func TestPodWithAnIPShowsWhatElseConcernsIt(t *testing.T) {
	for _, tc := range []struct {
		phase   corev1.PodPhase
		network string
		want    string
	}{{corev1.PodRunning, "dmz", ""}, {corev1.PodRunning, "lan", "Note."}, {corev1.PodPending, "dmz", "Warning."}} {
		k := podCase{pod: &corev1.Pod{Status: corev1.PodStatus{Phase: tc.phase}}, warning: []Finding{{What: "warning"}}}
		k.places = []snapshot.Place{{Addr: netip.MustParseAddr("10.0.0.5"), Slot: block.Slot{Active: block.Owner{Network: "lan"}}}}
		k.health.IsBeside, k.health.found = true, []diagnose.Finding{{Cause: "note", State: diagnose.Note, Networks: []string{tc.network}}}
		e := &Explanation{Reports: []string{"10.0.0.5"}, Addresses: []view.HolderRow{{}}}
		e.Addresses[0].Reason = string(owner.OwnerExists)
		k.setResult(e)
		got := ""
		for _, f := range e.Findings[1:] {
			got += f.What
		}
		if got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestResultStartsWithTheNetworkThatFails(t *testing.T) {
	for network, want := range map[string]string{"lan": "has no IP address: network lan fails: there is no pool lna", "net": "could get one now"} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		s.PutNodes(nodes)
		s.PutWaitingPod("new", "n0", time.Minute, sandboxFailed, `[shop/new/u1:`+network+`]: error adding container to network "`+network+`": there is no pool lna [allod:NoEligiblePool lna]`)
		if got := explainAsData(t, s, "pod/new").Summary; !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}

func TestCutOffPodsAreThoseThatTheAgentNames(t *testing.T) {
	for _, tc := range []struct {
		inMessage string
		listed    map[string][]string
		isCutOff  bool
	}{
		{"shop/a and 1 more", map[string][]string{"PodRouteLost": {"shop/a", "shop/web-0"}}, true},
		{"shop/a and 1 more", map[string][]string{"PodRouteLost": {"shop/a", "shop/b"}}, false},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		failCondition(nodes[0], "PodsConnected", "PodRouteLost", "Pods are cut off: "+tc.inMessage+".")
		nodes[0].Report.Status.AffectedPods = tc.listed
		s.PutNodes(nodes)
		if got := explainAsData(t, s, "pod/web-0").Summary; strings.Contains(got, "cut off") != tc.isCutOff {
			t.Errorf("%+v: %s", tc, got)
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
		is          owner.Presence
		retention   block.Retention
		want, lacks string
	}{
		{block.StatefulSetKind, owner.Present, block.RetainWhenScaled, "stay after a scale-down", "will be released"},
		{block.StatefulSetKind, owner.Present, block.ReleaseWhenScaled, "Use Retain", "stay after"},
		{block.StatefulSetKind, owner.Absent, block.RetainWhenScaled, "will be released", "keeps"},
		{block.StatefulSetKind, owner.Unknown, block.RetainWhenScaled, "unknown", "keeps"},
		{block.ClaimKind, owner.Present, "", "keeps 10.0.0.5", "scale"},
		{block.ClaimKind, owner.Absent, "", "will be released", "keeps"},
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
