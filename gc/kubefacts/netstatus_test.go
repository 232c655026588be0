// SPDX-License-Identifier: Apache-2.0

package kubefacts

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects/podstatus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/multus"
)

func addressesIn(text string) (addrs []string, ok bool) {
	reported, ok := NetworkStatus(map[string]string{multus.StatusKey: text})
	for _, r := range reported {
		addrs = append(addrs, r.Addr.String())
	}
	return addrs, ok
}

func TestNetworkStatus(t *testing.T) {
	many := `[{"ips":["10.0.0.1"` + strings.Repeat(`,"10.0.0.1"`, podstatus.MaxAnnotated) + `]}]`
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
		{"too many", many, slices.Repeat([]string{"10.0.0.1"}, podstatus.MaxAnnotated), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got, ok := addressesIn(tt.text); !slices.Equal(got, tt.want) || ok != tt.ok {
				t.Errorf("%q, %t; want %q, %t", got, ok, tt.want, tt.ok)
			}
		})
	}
}

// Everybody with write access to a pod can choose this text. Even so, the pod stays small in
// memory, and unread parts of the text never prove that the pod lacks an address (INV-2).
func FuzzNetworkStatus(f *testing.F) {
	for _, seed := range []string{
		"", "null", `[{"ips":["10.0.0.5","fd00::5/64"]}]`, `[{"ips":["::ffff:10.0.0.5","fe80::1%eth0"]},{"IPS":[""]}]`,
		`[{"ips":["10.0.0.1","10.0.0.2","10.0.0.3"]}]`, `[[[[`, `[{"ips":["10.0.0.5"]}] `, "[{\"ips\":[\"\xff\"]}]",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p := podOf(web(uidA, annotated(multus.StatusKey, text)))
		addrs := p.addrs()
		if len(addrs) > podstatus.MaxAnnotated {
			t.Errorf("%d addresses", len(addrs))
		}
		for _, a := range addrs {
			if !a.IsValid() || a.Is4In6() {
				t.Errorf("it reports %v", a)
			}
			if p.reportsOthers(a, "") {
				t.Errorf("it reports %v and does not", a)
			}
		}
		texts, ok := addressesIn(text)
		for _, text := range texts {
			a, err := netip.ParseAddr(text)
			ok = ok && err == nil && slices.Contains(addrs, a.Unmap())
		}
		if ok == p.hasUnreadable {
			t.Errorf("%q is %v, and something is missing: %t", texts, addrs, p.hasUnreadable)
		}
	})
}

func asksForLAN(p *corev1.Pod) { p.Annotations = map[string]string{multus.NetworksKey: "lan"} }

// The annotation had named no interface for the address, and is gone (INV-2).
func TestRecordWithoutANetworkMayBeOfTheMissingOne(t *testing.T) {
	p := podOf(web(uidA, reports("10.0.0.5"), asksForLAN))
	for network, want := range map[string]owner.Presence{"": owner.Present, "pods": owner.Unreported} {
		h := owner.Holder{Addr: netip.MustParseAddr("10.1.0.5"), Owner: block.Owner{PodUID: uidA, IfName: "eth0", Network: network}}
		if got := podPresence(&p, &h); got != want {
			t.Errorf("%q: %v", network, got)
		}
	}
}
