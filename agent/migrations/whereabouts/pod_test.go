// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust/trusttest"
)

func TestAUsersPodIsNoAgent(t *testing.T) {
	for namespace, want := range map[string]bool{"lab": true, trusttest.Tenant: false} {
		if got := isAgent(trusttest.Pod(namespace, nodepod.OfAgent)); got != want {
			t.Errorf("namespace %s: got %t", namespace, got)
		}
	}
}

// Entries of old versions of whereabouts name no interface.
func TestPodHasMovedOnToAnotherAddress(t *testing.T) {
	s, old := newScene(t), addr("10.1.0.2")
	p := s.pod("a", "10.1.0.3")
	for ifName, want := range map[string]bool{"": true, "net1": true, "net2": false} {
		if got := p.hasOtherAddress(old, ifName, netip.MustParsePrefix(lanRange)); got != want {
			t.Errorf("on interface %q: %t", ifName, got)
		}
	}
	if s.world().isShownBy("shop/a", old) {
		t.Error("a rollback would keep the reservation of the old address")
	}
}
