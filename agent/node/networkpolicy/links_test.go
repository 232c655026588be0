// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/tunnel/kernel"
)

var (
	t0      = time.Unix(1_000_000, 0)
	address = netip.MustParseAddr("10.244.0.7")
	oneLink = []kernel.PodVeth{{Name: "veth00000001", Addrs: []netip.Addr{address}}}
)

func podIn(namespace string) kube.PodState {
	return kube.PodState{Namespace: namespace, Name: "p", Meta: kube.Meta{UID: namespace}, IPs: []netip.Addr{address}}
}

// Each of these pods can show an address that the link's real pod has taken over.
func TestLinkIsNotGivenToAFormerUserOfItsAddress(t *testing.T) {
	deleting, ended, onHost := podIn("old"), podIn("old"), podIn("old")
	deleting.Deleting, ended.Terminal, onHost.HostNetwork = true, true, true
	for name, old := range map[string]kube.PodState{"deleting": deleting, "ended": ended, "host network": onHost} {
		if got := findOwners(owners{}, oneLink, []kube.PodState{old}, t0); len(got) != 0 {
			t.Errorf("%s: the link belongs to %v", name, got)
		}
		if got := findOwners(nil, oneLink, []kube.PodState{old, podIn("new")}, t0); got[oneLink[0].Name].namespace != "new" {
			t.Errorf("%s: the link belongs to %v, want the new pod", name, got)
		}
	}
	if got := findOwners(nil, oneLink, []kube.PodState{podIn("a"), podIn("b")}, t0); len(got) != 0 {
		t.Errorf("two live pods show the address, and the link belongs to %v", got)
	}
}

func TestPodKeepsItsLinkWhileItShutsDown(t *testing.T) {
	pod := podIn("vpn")
	first := findOwners(owners{}, oneLink, []kube.PodState{pod}, t0)
	pod.Deleting = true
	if got := findOwners(first, oneLink, []kube.PodState{pod}, t0.Add(time.Hour))[oneLink[0].Name]; got.uid != pod.UID || !got.since.Equal(t0) {
		t.Errorf("the link belongs to %v", got)
	}
	if got := findOwners(nil, oneLink, []kube.PodState{pod}, t0); len(got) != 1 {
		t.Error("after a restart of the enforcer the link has no pod")
	}
}

func TestWhenALinkIsSettled(t *testing.T) {
	known := findOwners(nil, oneLink, []kube.PodState{podIn("a")}, t0)
	for name, c := range map[string]struct {
		known owners
		s     settling
		want  bool
	}{
		"the program knows the pod":    {known, settling{knownBefore: t0.Add(time.Second)}, true},
		"the pod is too new":           {known, settling{knownBefore: t0.Add(-time.Second)}, false},
		"the program is down":          {known, settling{}, false},
		"down, but settled before":     {known, settling{already: []string{oneLink[0].Name}}, true},
		"no status has the address":    {nil, settling{knownBefore: t0.Add(time.Hour)}, false},
		"the pod's object has gone by": {nil, settling{already: []string{oneLink[0].Name}}, false},
	} {
		if got := planLinks(oneLink, c.known, nil, c.s)[0].IsSettled; got != c.want {
			t.Errorf("%s: settled is %t", name, got)
		}
	}
}

func TestGrantsApplyToTheirNamespace(t *testing.T) {
	own, office, all := netip.PrefixFrom(address, 32), netip.MustParsePrefix("192.168.50.0/24"), netip.MustParsePrefix("0.0.0.0/0")
	grants := config.SourceGrants{{Namespace: "vpn", Range: office}, {Namespace: "router", Range: all}}
	for namespace, want := range map[string][]netip.Prefix{"web": {own}, "vpn": {own, office}, "router": {own, all}} {
		got := planLinks(oneLink, findOwners(nil, oneLink, []kube.PodState{podIn(namespace)}, t0), grants, settling{})[0]
		if !slices.Equal(got.Sources, want) || got.MayTunnel != (namespace == "router") {
			t.Errorf("%s: got %+v, want the sources %v", namespace, got, want)
		}
	}
}

func TestForgerIsReportedOnceAndForgotten(t *testing.T) {
	known := findOwners(nil, oneLink, []kube.PodState{podIn("a")}, t0)
	counters := func(n uint64) map[string]uint64 { return map[string]uint64{oneLink[0].Name: n, "veth0000000f": n} }
	var f forgers
	if added := f.recordCounters(counters(0), known, t0); added != nil || f.describe() != "" {
		t.Errorf("without a dropped packet, %v are reported", added)
	}
	if added := f.recordCounters(counters(1), known, t0); !slices.Equal(added, []string{"a/p"}) {
		t.Errorf("the senders are %v", added)
	}
	if added := f.recordCounters(counters(2), known, t0.Add(time.Minute)); added != nil || f.describe() == "" {
		t.Errorf("a second packet adds %v, and the report is %q", added, f.describe())
	}
	if f.recordCounters(counters(2), known, t0.Add(time.Minute+forgerMemory)); f.describe() != "" {
		t.Errorf("the report stays: %s", f.describe())
	}
}
