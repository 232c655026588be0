// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
)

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
		if len(addrs) > kubeobjects.MaxAnnotated {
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
		annotated, ok := kubeobjects.ReadAnnotatedAddresses(map[string]string{multus.StatusKey: text}, kubeobjects.MaxAnnotated)
		for _, a := range annotated {
			ok = ok && slices.Contains(addrs, a.Addr.Unmap())
		}
		if ok == p.hasUnreadable {
			t.Errorf("%q is %v, and something is missing: %t", text, addrs, p.hasUnreadable)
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
