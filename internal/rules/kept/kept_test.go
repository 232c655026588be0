// SPDX-License-Identifier: Apache-2.0

package kept

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
)

func TestTies(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.1")
	pod := Interface{Owner: block.Owner{Network: "lan", IfName: "net2", PodUID: "u2"}, Siblings: []string{"net2", "net3"}}
	naming, claim, oldVM := pod, pod, pod
	naming.Named, claim.Keeper = []netip.Addr{addr}, block.NewKeeper(block.ClaimKind, "disk")
	oldVM.VM, oldVM.VMIUID = "db", "i2"
	vm := oldVM
	vm.IfName = "pod1"
	claimVM := claim
	claimVM.VM = "db"
	for name, tt := range map[string]struct {
		of   Interface
		last block.Owner
		want Tie
	}{
		"nothing has changed":                {pod, block.Owner{Network: "lan", IfName: "net2"}, Own},
		"a network was added in front":       {pod, block.Owner{Network: "lan", IfName: "net1"}, Spare},
		"a second attachment":                {pod, block.Owner{Network: "lan", IfName: "net3"}, None},
		"the pod has it on another link":     {pod, block.Owner{Network: "lan", IfName: "eth0", PodUID: "u2", Node: "a"}, None},
		"another network":                    {pod, block.Owner{Network: "lab", IfName: "net2"}, None},
		"named, from another network":        {naming, block.Owner{Network: "lab", IfName: "net2"}, Spare},
		"named, and in use there":            {naming, block.Owner{Network: "lab", IfName: "net2", Node: "a"}, None},
		"a claim on another interface":       {claim, block.Owner{Network: "lan", IfName: "net3"}, Own},
		"a VM's claim on another interface":  {claimVM, block.Owner{VM: "db", Network: "lan", IfName: "net3"}, None},
		"the pod had it on another link":     {pod, block.Owner{Network: "lan", IfName: "net1", PodUID: "u2"}, Spare},
		"the previous pod still has it":      {pod, block.Owner{Network: "lan", IfName: "net1", PodUID: "u1", Node: "a"}, Spare},
		"a VM's interface has moved":         {vm, block.Owner{VM: "db", Network: "lab", IfName: "pod1"}, Moved},
		"another VM with the same claim":     {vm, block.Owner{VM: "web", Network: "lab", IfName: "pod1"}, None},
		"another interface of the VM":        {vm, block.Owner{VM: "db", Network: "lab", IfName: "pod2"}, None},
		"the same position in the same run":  {oldVM, block.Owner{VM: "db", Network: "lab", IfName: "net2", VMIUID: "i2"}, Moved},
		"the same position before a restart": {oldVM, block.Owner{VM: "db", Network: "lab", IfName: "net2", VMIUID: "i1"}, None},
	} {
		if got := tt.of.FindTie(addr, tt.last); got != tt.want {
			t.Errorf("%s: %d, want %d", name, got, tt.want)
		}
	}
}

func TestWhenAnAddressIsGivenUp(t *testing.T) {
	for want, runs := range map[bool][]Run{
		true:  {{}, {VMIUID: "i2", GuestLinks: []string{"pod1"}}, {VMIUID: "i1", GuestLinks: []string{"pod2"}}},
		false: {{LacksNetwork: true}, {VMIUID: "i1", GuestLinks: []string{"pod1"}}},
	} {
		for _, r := range runs {
			if r.HasGivenUp(block.Owner{IfName: "pod1", VMIUID: "i1"}) != want {
				t.Errorf("%+v: want %t", r, want)
			}
		}
	}
}

func TestWhichInterfaceIsOnlyReordered(t *testing.T) {
	for name, tt := range map[string]struct {
		last     block.Owner
		siblings []string
		want     bool
	}{
		"another position":   {block.Owner{Network: "lan", IfName: "net1"}, nil, true},
		"another network":    {block.Owner{Network: "lab", IfName: "net1"}, nil, false},
		"a chosen name":      {block.Owner{Network: "lan", IfName: "backup"}, nil, false},
		"a second candidate": {block.Owner{Network: "lan", IfName: "net1"}, []string{"net3"}, false},
	} {
		i := Interface{Owner: block.Owner{Network: "lan", IfName: "net2"}, Siblings: tt.siblings}
		if got := i.IsReordered(tt.last); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
