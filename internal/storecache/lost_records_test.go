// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
)

// A backup may have a VM's address with the same handle, but for the pod on its former node (INV-2).
func TestEarlierPodOfAVMIsALoss(t *testing.T) {
	cidr, now := netip.MustParsePrefix("10.0.0.0/30"), time.Unix(1, 0)
	runningOn := func(node string) block.Block {
		b, err := block.New(cidr, block.Host("node-b"), 1, now)
		if err != nil {
			t.Fatal(err)
		}
		o := block.Owner{Namespace: "shop", Pod: "launcher-" + node, PodUID: node, ContainerID: node, Node: node, VM: "vm", VMUID: "vm-uid"}
		if b, _, err = b.Assign(cidr.Addr(), block.Request{Type: block.VM, Handle: "vm", Owner: o, Now: now}); err != nil {
			t.Fatal(err)
		}
		return b
	}
	cache, was := &blocks{node: "node-a"}, runningOn("node-a")
	if cache.hasLostAllocation(was, was) || !cache.hasLostAllocation(runningOn("node-b"), was) {
		t.Error("only the record of the other pod is a loss")
	}
}
