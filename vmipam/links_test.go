// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"slices"
	"testing"
)

func TestWhichLinksAwaitTheGuest(t *testing.T) {
	vmi, err := ParseInstance([]byte(`{"metadata": {"uid": "i1"}, "status": {"nodeName": "source"}, "spec": {
		"networks": [{"name": "nat", "multus": {"networkName": "a", "default": true}}, {"name": "sriov", "multus": {}}, {"name": "lan", "multus": {}}],
		"domain": {"devices": {"interfaces": [{"name": "lan", "bridge": {}}, {"name": "nat", "masquerade": {}}, {"name": "sriov", "sriov": {}}]}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	onPodNetwork, _ := ParseInstance([]byte(`{"metadata": {"uid": "i1"}, "spec": {"networks": [{"name": "default", "pod": {}}],
		"domain": {"devices": {"interfaces": [{"name": "default", "bridge": {}}]}}}}`))
	target := Launcher{VMIUID: "i1", MigrationUID: "m1"}
	const lan = "pod094a367b026" // as KubeVirt names it
	for name, tt := range map[string]struct {
		pod        Launcher
		vmi        Instance
		link, node string
		want       bool
	}{
		"the hashed name":        {target, vmi, lan, "target", true},
		"the ordinal name":       {target, vmi, "net2", "target", true},
		"the pod network":        {target, onPodNetwork, "eth0", "target", true},
		"masquerade":             {target, vmi, "eth0", "target", false},
		"another binding":        {target, vmi, "net1", "target", false},
		"a first start":          {Launcher{VMIUID: "i1"}, vmi, lan, "target", false},
		"the guest has arrived":  {Launcher{VMIUID: "i1", MigrationUID: "m1", Arrived: true}, vmi, lan, "target", false},
		"the node of the guest":  {target, vmi, lan, "source", false},
		"of an earlier instance": {Launcher{VMIUID: "i0", MigrationUID: "m1"}, vmi, lan, "target", false},
	} {
		if got := tt.pod.AwaitsGuestOn(tt.link, tt.vmi, tt.node); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestInstanceHasItsFirstLinks(t *testing.T) {
	vmi, err := ParseInstance([]byte(`{"spec": {"networks": [{"name": "lan", "multus": {}}], "domain": {"devices": {"interfaces": [{"name": "lan"}]}}}}`))
	if err != nil || !slices.Equal(vmi.FirstLinks, []string{"pod094a367b026", "net1"}) {
		t.Errorf("got %v, %v", vmi.FirstLinks, err)
	}
}

func TestWhichGuestsLackThePodIP(t *testing.T) {
	const lan, pod = `{"name": "lan", "multus": {}}`, `{"name": "default", "pod": {}}`
	with := func(networks, binding string) string {
		return `{"networks": [` + networks + `], "domain": {"devices": {"interfaces": [{"name": "lan", "masquerade": {}}, {"name": "default", "` + binding + `": {}}]}}}`
	}
	for spec, want := range map[string]bool{
		`{}`: false,
		`{"domain": {"devices": {"autoattachPodInterface": false}}}`: true,
		with(lan, "bridge"):             true,
		with(lan+","+pod, "masquerade"): true,
		with(lan+","+pod, "bridge"):     false,
		with(pod, "binding"):            false,
		with(`{"name": "default", "multus": {"default": true}}`, "bridge"): false,
	} {
		if vmi, err := ParseInstance([]byte(`{"metadata": {"uid": "i1"}, "spec": ` + spec + `}`)); err != nil || vmi.LacksPodIP != want {
			t.Errorf("%s: got %t, %v", spec, vmi.LacksPodIP, err)
		}
	}
}

func TestWhichLinksTheRunningGuestHas(t *testing.T) {
	const lan, added = "pod094a367b026", "pod3e23e816003"
	const hasLAN = `[{"name": "lan"}, {"interfaceName": "docker0"}]`
	target := Launcher{MigrationUID: "m1"}
	for name, tt := range map[string]struct {
		pod            Launcher
		inStatus, link string
		want           bool
	}{
		"the status lists it":   {target, hasLAN, lan, true},
		"by its ordinal name":   {target, hasLAN, "net1", true},
		"the migration adds it": {target, hasLAN, added, false},
		"the status lists none": {target, `[]`, added, true},
		"a first start":         {Launcher{}, hasLAN, lan, false},
	} {
		vmi, err := ParseInstance([]byte(`{"status": {"nodeName": "source", "interfaces": ` + tt.inStatus + `}, "spec": {
			"networks": [{"name": "lan", "multus": {}}, {"name": "b", "multus": {}}], "domain": {"devices": {"interfaces": [{"name": "lan"}, {"name": "b"}]}}}}`))
		if got := tt.pod.GuestHasLink(tt.link, vmi, "target"); err != nil || got != tt.want {
			t.Errorf("%s: got %t with the links %v, %v", name, got, vmi.GuestLinks, err)
		}
	}
}
