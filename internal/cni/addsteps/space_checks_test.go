// SPDX-License-Identifier: Apache-2.0

package addsteps

import (
	"testing"

	"github.com/allod/allod/ipam/block"
)

// A rebuilt record may be in the wrong address space, so it must not stop the network in the right one.
func TestOnlyAnAddPutsANetworkIntoASpace(t *testing.T) {
	owner := block.Owner{Network: "blue", ContainerID: "c1", IfName: "net1", Namespace: "shop", Pod: "web", PodUID: "u1"}
	for handle, want := range map[block.HandleID]bool{"blue.c1": true, "shop.web": false} {
		slot := block.Slot{State: block.Allocated, Type: block.Workload, Handle: handle, Active: owner}
		if got := isOnNetwork(slot, "blue"); got != want {
			t.Errorf("handle %s: %t, want %t", handle, got, want)
		}
	}
}
