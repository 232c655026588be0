// SPDX-License-Identifier: Apache-2.0

package kubeobjects

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/internal/multus"
)

func TestReadPodReport(t *testing.T) {
	const onNet1 = `[{"interface":"net1","ips":["10.1.0.1"]}]`
	repeat := func(n int) string { return `[{"ips":[` + strings.Repeat(`"10.1.0.1",`, n) + `"10.1.0.2"]}]` }
	for _, tt := range []struct {
		name, status, annotation string
		want                     string // an annotated address has its interface after an @
		isMirror, hasUnreadable  bool
	}{
		{name: "nothing"},
		{name: "status", status: "::ffff:10.0.0.5 fd00::5", want: "10.0.0.5 fd00::5"},
		{name: "invalid status", status: "soon fd00::5", want: "fd00::5", hasUnreadable: true},
		{name: "no interface", annotation: `[{"ips":["10.1.0.1"]}]`, want: "10.1.0.1@"},
		{name: "interface with a space", annotation: `[{"interface":"a b","ips":["10.1.0.1"]}]`, want: "10.1.0.1@"},
		{name: "longest interface", annotation: `[{"interface":"fifteen-letters","ips":["10.1.0.1"]}]`, want: "10.1.0.1@fifteen-letters"},
		{name: "interface too long", annotation: `[{"interface":"sixteen--letters","ips":["10.1.0.1"]}]`, want: "10.1.0.1@"},
		{name: "ahead of the status", status: "10.0.0.5", annotation: `[{"interface":"eth0","ips":["10.0.0.6"]}]`, want: "10.0.0.5 10.0.0.6@eth0"},
		{name: "repeats the status", status: "10.0.0.5", annotation: `[{"interface":"eth0","ips":["10.0.0.5"]},{"ips":["10.0.0.5"]}]`, want: "10.0.0.5"},
		{name: "repeats itself", annotation: `[{"interface":"net1","ips":["10.1.0.1","10.1.0.1"]},{"ips":["10.1.0.1"]}]`, want: "10.1.0.1@net1"},
		{name: "repeats an unnamed entry", annotation: `[{"ips":["10.0.0.5"]},{"interface":"eth0","ips":["10.0.0.5"]}]`, want: "10.0.0.5@"},
		{
			name: "one address on three interfaces", status: "10.1.0.1", want: "10.1.0.1 10.1.0.1@net1 10.1.0.1@net2",
			annotation: `[{"interface":"net1","ips":["10.1.0.1"]},{"interface":"net2","ips":["10.1.0.1"]}]`,
		},
		{name: "invalid annotation", annotation: `[{"ips":["x","10.1.0.1"]}]`, want: "10.1.0.1@", hasUnreadable: true},
		{name: "at the limit", annotation: repeat(MaxAnnotated - 1), want: "10.1.0.1@ 10.1.0.2@"},
		{name: "over the limit", annotation: repeat(MaxAnnotated), want: "10.1.0.1@", hasUnreadable: true},
		{name: "mirror pod that no kubelet runs", isMirror: true, annotation: onNet1},
		{name: "running mirror pod", isMirror: true, status: "10.0.0.5", annotation: onNet1, want: "10.0.0.5 10.1.0.1@net1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := &corev1.Pod{}
			p.Annotations = map[string]string{multus.StatusKey: tt.annotation}
			if tt.isMirror {
				p.Annotations[HashKey], p.Annotations[MirrorKey] = "h", "h"
			}
			for ip := range strings.FieldsSeq(tt.status) {
				p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: ip})
			}
			r := ReadPodReport(p)
			var got []string
			for _, a := range r.IPs {
				got = append(got, a.String())
			}
			for _, a := range r.Annotated {
				got = append(got, a.Addr.String()+"@"+a.Interface)
			}
			if strings.Join(got, " ") != tt.want || r.HasUnreadable != tt.hasUnreadable {
				t.Errorf("got %q, %t; want %q, %t", got, r.HasUnreadable, tt.want, tt.hasUnreadable)
			}
		})
	}
}

func TestReadAnnotation(t *testing.T) {
	many := `[{"ips":["10.0.0.1"` + strings.Repeat(`,"10.0.0.1"`, MaxAnnotated) + `]}]`
	for _, tt := range []struct {
		name, text string
		want       []string
		ok         bool
	}{
		{"none", "", nil, true},
		{"as Multus writes it", `[{
			"name": "k8s-pod-network", "interface": "eth0", "ips": ["10.0.0.5", "fd00::5"], "mac": "c2:b0:57:49:47:f1", "default": true, "dns": {}, "gateway": ["10.0.0.1"]
		},{
			"name": "default/storage", "interface": "net1", "ips": ["10.1.0.1"], "dns": {}
		}]`, []string{"10.0.0.5", "fd00::5", "10.1.0.1"}, true},
		{"with the length of the prefix", `[{"ips":["10.0.0.5/24"]}]`, []string{"10.0.0.5"}, true},
		{"an interface without addresses", `[{"name":"a"},{"name":"b","ips":null}]`, nil, true},
		{"cut short", `[{"ips":["10.0.0.5"]`, nil, false},
		{"an object", `{"ips":["10.0.0.5"]}`, nil, false},
		{"other types", `[{"ips":"10.0.0.5"}]`, nil, false},
		{"too many", many, slices.Repeat([]string{"10.0.0.1"}, MaxAnnotated), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			annotated, ok := ReadAnnotatedAddresses(map[string]string{multus.StatusKey: tt.text}, MaxAnnotated)
			var got []string
			for _, a := range annotated {
				got = append(got, a.Addr.String())
			}
			if !slices.Equal(got, tt.want) || ok != tt.ok {
				t.Errorf("%q, %t; want %q, %t", got, ok, tt.want, tt.ok)
			}
		})
	}
}

func TestDefinition(t *testing.T) {
	for network, want := range map[string]string{"shop/lan": "lan", "lan": "lan", "shop/not a name": "", "": ""} {
		if got := (AnnotatedAddress{Network: network}).Definition(); got != want {
			t.Errorf("%q: got %q, want %q", network, got, want)
		}
	}
}

func TestHasEnded(t *testing.T) {
	for phase, want := range map[corev1.PodPhase]bool{
		"": false, corev1.PodPending: false, corev1.PodRunning: false, corev1.PodUnknown: false, corev1.PodSucceeded: true, corev1.PodFailed: true,
	} {
		if got := HasEnded(&corev1.Pod{Status: corev1.PodStatus{Phase: phase}}); got != want {
			t.Errorf("phase %q: got %t", phase, got)
		}
	}
}

// A pod without the condition neither has a sandbox nor lacks one.
func TestSandbox(t *testing.T) {
	for _, status := range []corev1.ConditionStatus{"", corev1.ConditionTrue, corev1.ConditionFalse, corev1.ConditionUnknown} {
		p := &corev1.Pod{Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}}}
		if status != "" {
			p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.PodReadyToStartContainers, Status: status})
		}
		if HasSandbox(p) != (status == corev1.ConditionTrue) || LacksSandbox(p) != (status == corev1.ConditionFalse) {
			t.Errorf("condition %q: has %t, lacks %t", status, HasSandbox(p), LacksSandbox(p))
		}
	}
}

func TestLacksNetwork(t *testing.T) {
	const lan = `[{"name": "pods", "interface": "eth0"}, {"name": "shop/lan", "interface": "net1"}]`
	for _, tt := range []struct {
		key, asked, status string
		lacksMultus        bool
		unreported         int
	}{
		{multus.NetworksKey, "[]", "", false, 0},
		{multus.NetworksKey, "", lan, false, 0},
		{multus.NetworksKey, "lan", lan, false, 0},
		{multus.NetworksKey, "lan", `[{"name": "from-an-old-multus", "interface": "net1"}]`, false, 0},
		{multus.NetworksKey, "lan", "", true, 1},
		{multus.NetworksKey, "lan", "[]", true, 1},
		{multus.NetworksKey, "lan", `[{"name": "pods", "ips": 1}]`, true, 1},
		{multus.NetworksKey, "lan,default/istio-cni", lan, false, 1},
		{multus.NetworksKey, "lan,lan", lan, false, 1},
		{multus.NetworksKey, "other/lan", lan, false, 1},
		{multus.NetworksKey, "lan", `[{"name": "shop/lan", "interface": "eth0"}]`, false, 1},
		{multus.NetworksKey, "lan", `[{"name": "from-an-old-multus", "interface": "net2"}]`, false, 1},
		{multus.DefaultNetworkKey, "lan", "", true, 0},
	} {
		p := &corev1.Pod{}
		p.Namespace, p.Annotations = "shop", map[string]string{tt.key: tt.asked, multus.StatusKey: tt.status}
		if LacksNetwork(p) != tt.lacksMultus || len(ListLackingNetworks(p)) != tt.unreported {
			t.Errorf("%+v", tt)
		}
	}
}
