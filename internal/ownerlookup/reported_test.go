// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
)

// mirrors makes a pod the mirror of a static pod.
func mirrors(uid string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		annotated(kubeobjects.HashKey, uid)(p)
		p.Annotations[kubeobjects.MirrorKey] = uid
	}
}

func TestReported(t *testing.T) {
	named := func(name string) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Name = name } }
	f := still(t, []*corev1.Pod{
		web(uidA, named("a"), annotated(multus.StatusKey, `[{"interface":"net1","ips":["10.1.0.1/24","192.0.2.9"]},{"interface":"not a name","ips":["10.1.0.2"]}]`)),
		web(uidB, named("static"), reports("10.0.0.5"), mirrors(hashA)),
		web(uidB, named("pretender"), reports("10.0.0.4"), annotated(kubeobjects.HashKey, hashA)),
		web(uidB, named("made-up"), annotated(multus.StatusKey, `[{"interface":"net1","ips":["10.1.0.3"]}]`), mirrors(hashA)),
		web(uidB, named("host"), reports("10.0.0.6"), func(p *corev1.Pod) { p.Spec.HostNetwork = true }),
		web(uidB, named("done"), reports("10.0.0.7"), in(corev1.PodSucceeded)),
		web(uidB, named("unscheduled"), annotated(multus.StatusKey, `[{"ips":["10.0.0.8"]}]`), func(p *corev1.Pod) { p.Spec.NodeName = "" }),
	})
	holders, current := f.Reported(netip.MustParsePrefix("10.0.0.0/8").Contains)
	var got []string
	for h := range holders {
		got = append(got, fmt.Sprint(h.Addr, " ", h.PodName(), " ", h.PodUID, " ", h.IfName, " ", h.Node))
	}
	slices.Sort(got[:min(2, len(got))]) // the pods have no order
	want := []string{
		"10.0.0.4 shop/pretender " + uidB + " eth0 node-1",
		"10.0.0.5 shop/static " + hashA + " eth0 node-1",
		"10.1.0.1 shop/a " + uidA + " net1 node-1",
		"10.1.0.2 shop/a " + uidA + " eth0 node-1",
	}
	if !slices.Equal(got, want) || !current {
		t.Errorf("got %q, current %t; want %q", got, current, want)
	}
	if _, current := served(t, nil).Reported(netip.Addr.IsValid); current {
		t.Error("the reports count as complete before the first list of pods")
	}
}

// Only the report of its own interface can show that a pod lacks an address (INV-2).
func TestReportOfAnotherInterfaceProvesNothing(t *testing.T) {
	f := still(t, []*corev1.Pod{web(uidA, reports("10.0.0.5"), annotated(multus.StatusKey, `[{"interface":"net1","ips":["10.1.0.1"]}]`))})
	holders, _ := f.Reported(netip.Addr.IsValid)
	h := slices.Collect(holders)[0]
	h.Addr = netip.MustParseAddr("10.1.0.2")
	for ifName, want := range map[string]owner.Presence{"eth0": owner.Unreported, "net1": owner.Unreported, "": owner.Unreported, "net2": owner.Present} {
		if h.IfName = ifName; f.Owners(h)[0] != want {
			t.Errorf("on %q the pod is %v, want %v", ifName, f.Owners(h)[0], want)
		}
	}
}

// Networks in different address spaces can give a pod the same address.
func TestSameAddressOnTwoInterfaces(t *testing.T) {
	const status = `[{"interface":"eth0","ips":["10.0.0.5"]},{"interface":"net1","ips":["10.0.0.5"]},{"ips":["10.0.0.6"]}]`
	f := still(t, []*corev1.Pod{web(uidA, reports("10.0.0.5"), annotated(multus.StatusKey, status))})
	holders, _ := f.Reported(netip.MustParsePrefix("10.0.0.5/32").Contains)
	reported := slices.Collect(holders)
	if len(reported) != 2 || reported[0].IfName != "eth0" || reported[1].IfName != "net1" {
		t.Fatalf("reported: %+v; want the address for eth0 and for net1", reported)
	}
	if used := slices.Collect(f.Used())[0]; len(used.Addrs) != 2 || used.Annotated != 1 {
		t.Errorf("used: %+v; want each address once", used)
	}
	for _, tt := range []struct {
		addr, ifName string
		want         bool
	}{{"10.0.0.5", "eth0", false}, {"10.0.0.5", "net1", false}, {"10.0.0.5", "net2", true}, {"10.0.0.6", "net2", false}, {"10.0.0.7", "net2", false}} {
		h := reported[0]
		h.Addr, h.IfName = netip.MustParseAddr(tt.addr), tt.ifName
		if got := f.IsOnOtherInterface(h); got != tt.want {
			t.Errorf("%s is on another interface than %s: %t", tt.addr, tt.ifName, got)
		}
	}
}

// The IPs of devices are restored only for the pods that are listed here (INV-1).
func TestNodesOfPodsWithClaims(t *testing.T) {
	claims := func(p *corev1.Pod) { p.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "nic"}} }
	extended := func(p *corev1.Pod) { p.Status.ExtendedResourceClaimStatus = &corev1.PodExtendedResourceClaimStatus{} }
	for p, want := range map[*corev1.Pod]string{
		web(uidA): "", web(uidA, claims): "node-1", web(uidA, extended): "node-1", web(uidA, claims, in(corev1.PodFailed)): "",
	} {
		if got := still(t, []*corev1.Pod{p}).NodesOfPodsWithClaims()[uidA]; got != want {
			t.Errorf("%+v: %q, want %q", p, got, want)
		}
	}
}
