// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"log/slog"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/tunnel"
)

// node returns a node with this status of the condition Ready. With "" the node lacks the
// condition.
func node(name string, ready corev1.ConditionStatus, taints ...string) *corev1.Node {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionFalse}}
	if ready != "" {
		n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeReady, Status: ready})
	}
	for _, key := range taints {
		n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
	}
	return n
}

func TestNodePresence(t *testing.T) {
	const unreachable, off = corev1.TaintNodeUnreachable, corev1.TaintNodeOutOfService
	for _, tt := range []struct {
		name string
		node *corev1.Node
		want owner.Presence
	}{
		{"ready", node("a", corev1.ConditionTrue), owner.Present},
		{"not ready: its kubelet may be unable to end pods", node("a", corev1.ConditionFalse), owner.Silent},
		{"no word of its kubelet", node("a", corev1.ConditionUnknown, unreachable), owner.Silent},
		{"never a word of its kubelet", node("a", ""), owner.Silent},
		{"off", node("a", corev1.ConditionUnknown, unreachable, off), owner.OutOfService},
		{"off, and never a word of its kubelet", node("a", "", off), owner.OutOfService},
		{"back, and the taint is still there", node("a", corev1.ConditionTrue, off), owner.Present},
		{"coming back, and the taint is still there", node("a", corev1.ConditionFalse, off), owner.Silent},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := still(t, nil)
			if err := f.nodes.Set([]any{tt.node}); err != nil {
				t.Fatal(err)
			}
			if got := f.Node("a"); got != tt.want {
				t.Errorf("%v, want %v", got, tt.want)
			}
			tt.node.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}
			cfg, calls := serving(t, map[string]any{"/nodes/a": tt.node})
			asked, err := New(cfg, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := asked.Live().Node(t.Context(), "a"); got != tt.want || err != nil || calls.Load() != 1 {
				t.Errorf("live %v, %v after %d calls, want %v", got, err, calls.Load(), tt.want)
			}
		})
	}
}

// The IPs of a deleted node would leak if a live read could not confirm the deletion (INV-3).
func TestDeletedNodeIsAbsent(t *testing.T) {
	if got, err := served(t, nil).Live().Node(t.Context(), "a"); got != owner.Absent || err != nil {
		t.Errorf("%v, %v", got, err)
	}
}

// A node that stops answering, is created again or gets an address counts as changed.
func TestChangesOfANode(t *testing.T) {
	addrs := []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	for i, n := range []NodeSummary{{}, {Is: owner.Silent}, {UID: uidA}, {Addrs: addrs}, {Internal: addrs}, {Underlay: addrs}, {NetworkUnavailable: "x"}} {
		if n.equal(NodeSummary{}) != (i == 0) {
			t.Errorf("%+v is compared wrongly", n)
		}
	}
}

func TestNodeAddresses(t *testing.T) {
	f := still(t, nil)
	if err := f.nodes.Set([]any{
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{
			{Type: corev1.NodeHostName, Address: "192.0.2.9"},
			{Type: corev1.NodeInternalIP, Address: "192.0.2.1"},
			{Type: corev1.NodeInternalIP, Address: "2001:db8::1"},
			{Type: corev1.NodeExternalIP, Address: "::ffff:198.51.100.1"},
			{Type: corev1.NodeExternalIP, Address: "unknown"},
			{Type: corev1.NodeInternalDNS, Address: "a.example.com"},
		}}},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "b"}},
	}); err != nil {
		t.Fatal(err)
	}
	got := map[string][]netip.Addr{}
	for _, n := range f.Nodes() {
		got[n.Name] = n.Addrs
	}
	want := map[string][]netip.Addr{
		"a": {netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("198.51.100.1")},
		"b": nil,
	}
	if d := cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{})); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

// Routes leave out only the first InternalIP of each family.
func TestOccupiedMarksSecondaryAddresses(t *testing.T) {
	_, n, _ := trimNode(&corev1.Node{Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{
		{Type: corev1.NodeExternalIP, Address: "198.51.100.1"},
		{Type: corev1.NodeInternalIP, Address: "192.0.2.1"},
		{Type: corev1.NodeInternalIP, Address: "192.0.2.2"},
		{Type: corev1.NodeInternalIP, Address: "fd00::1"},
	}}})
	var got []bool
	for _, o := range n.Occupied() {
		got = append(got, o.Secondary)
	}
	if want := []bool{true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("secondary: %v, want %v", got, want)
	}
}

func TestOccupiedHasEveryKindOfUnderlayAddress(t *testing.T) {
	_, n, _ := trimNode(&corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "a", Annotations: map[string]string{tunnel.UnderlayAnnotation: "10.1.0.1", tunnel.PublicAnnotation: "203.0.113.1"}},
		Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{
			{Type: corev1.NodeExternalIP, Address: "198.51.100.1"},
			{Type: corev1.NodeExternalIP, Address: "198.51.100.2"},
			{Type: corev1.NodeExternalIP, Address: "203.0.113.1"},
		}},
	})
	published := tunnel.Endpoint{Node: "a", Underlay: tunnel.PairOf(netip.MustParseAddr("10.2.0.1"))}
	var primary []string
	for _, o := range AddEndpoints([]NodeSummary{n}, []tunnel.Endpoint{published})[0].Occupied() {
		if !o.Secondary {
			primary = append(primary, o.CIDR.Addr().String())
		}
	}
	if want := []string{"198.51.100.1", "203.0.113.1", "10.1.0.1", "10.2.0.1"}; !slices.Equal(primary, want) {
		t.Errorf("got %v, want %v", primary, want)
	}
}
