// SPDX-License-Identifier: Apache-2.0

package guest

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestLinksWhoseAddressTheGuestMayHave(t *testing.T) {
	var s Spec
	err := json.Unmarshal([]byte(`{"networks": [{"name": "nat", "pod": {}}, {"name": "old", "multus": {}}, {"name": "lan", "multus": {}}], "domain": {"devices": {
		"interfaces": [{"name": "nat", "masquerade": {}}, {"name": "old", "bridge": {}, "state": "absent"}, {"name": "lan", "sriov": {}}]}}}`), &s)
	if got := s.ListLinks(Interface.MayHaveAddress); err != nil || !slices.Equal(got, []string{"pod094a367b026", "net2"}) {
		t.Errorf("got %v, %v", got, err)
	}
	if got := s.ListLinks(Interface.IsBridged); got != nil {
		t.Errorf("an unplugged interface has the links %v", got)
	}
}

func TestOnlyNATOnThePodNetworkHidesThePodIP(t *testing.T) {
	for network, want := range map[string]bool{"nat": true, "lan": false} {
		var s Spec
		err := json.Unmarshal([]byte(`{"networks": [{"name": "`+network+`", "pod": {}}], "domain": {"devices": {
			"interfaces": [{"name": "nat", "masquerade": {}}, {"name": "lan", "bridge": {}}]}}}`), &s)
		if got := s.LacksPodIP(); err != nil || got != want {
			t.Errorf("%s: got %t, %v", network, got, err)
		}
	}
}

func TestResourceClaimIsNotThePodNetwork(t *testing.T) {
	const claim, lan = `{"name": "vf", "resourceClaim": {"claimName": "c", "requestName": "r"}}`, `{"name": "lan", "multus": {}}`
	for _, networks := range []string{claim + "," + lan, claim + `, {"name": "nat", "pod": {}},` + lan} {
		var s Spec
		err := json.Unmarshal([]byte(`{"networks": [`+networks+`], "domain": {"devices": {
			"interfaces": [{"name": "vf", "sriov": {}}, {"name": "nat", "masquerade": {}}, {"name": "lan", "bridge": {}}]}}}`), &s)
		if err != nil || !s.LacksPodIP() {
			t.Errorf("%s: the guest has the pod's IP, %v", networks, err)
		}
		if got := s.ListLinks(Interface.MayHaveAddress); !slices.Equal(got, []string{"pod094a367b026", "net1"}) {
			t.Errorf("%s: the guest has the links %v", networks, got)
		}
	}
}
