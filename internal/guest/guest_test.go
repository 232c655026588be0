// SPDX-License-Identifier: Apache-2.0

package guest

import (
	"encoding/json"
	"maps"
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

func TestLinksOfTheFirstNetwork(t *testing.T) {
	const lan, b, old = `{"name": "lan", "multus": {}}`, `{"name": "b", "multus": {}}`, `{"name": "old", "multus": {}}`
	for networks, want := range map[string][]string{
		lan + "," + b:                        {"pod094a367b026", "net1"},
		b + "," + lan:                        {"pod3e23e816003", "net1"},
		old + "," + lan:                      {"pod094a367b026", "net2"},
		lan + `, {"name": "nat", "pod": {}}`: {FirstLink},
		lan + `, {"name": "b", "multus": {"default": true}}`: {FirstLink},
		`{"name": "b", "resourceClaim": {}},` + lan:          nil,
	} {
		var s Spec
		err := json.Unmarshal([]byte(`{"networks": [`+networks+`], "domain": {"devices": {
			"interfaces": [{"name": "nat", "masquerade": {}}, {"name": "old", "state": "absent"}, {"name": "lan"}, {"name": "b"}]}}}`), &s)
		if got := s.ListFirstLinks(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v", networks, got, err)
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

func TestWhichLinksCarryTheSameInterface(t *testing.T) {
	var s Spec
	err := json.Unmarshal([]byte(`{"networks": [{"name": "nat", "pod": {}}, {"name": "lan", "multus": {}}, {"name": "b", "multus": {}}],
		"domain": {"devices": {"interfaces": [{"name": "nat"}, {"name": "lan"}, {"name": "b"}]}}}`), &s)
	if err != nil {
		t.Fatal(err)
	}
	const lan, b = "pod094a367b026", "pod3e23e816003"
	links := s.ListLinks(Interface.MayHaveAddress)
	for _, tt := range []struct {
		ofSource, ofTarget   string
		mayBeSame, isOrdinal bool
	}{
		{lan, lan, true, false},
		{lan, b, false, false},
		{lan, FirstLink, false, false},
		{FirstLink, lan, false, false},
		{"net1", lan, true, true},
		{"net2", b, true, true},
		{"net1", b, true, false},
		{"net3", b, true, false},
	} {
		if mayBeSame, isOrdinal := MayBeSameLink(tt.ofSource, tt.ofTarget), IsOrdinalNameOf(tt.ofSource, tt.ofTarget, links); mayBeSame != tt.mayBeSame || isOrdinal != tt.isOrdinal {
			t.Errorf("%+v: got %t and %t", tt, mayBeSame, isOrdinal)
		}
	}
}

func TestInterfaceNamesByLink(t *testing.T) {
	var s Spec
	err := json.Unmarshal([]byte(`{"networks": [{"name": "nat", "pod": {}}, {"name": "lan", "multus": {}}],
		"domain": {"devices": {"interfaces": [{"name": "lan"}, {"name": "nat"}]}}}`), &s)
	want := map[string]string{FirstLink: "nat", "pod094a367b026": "lan", "net1": "lan"}
	if got := s.MapNames(); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
