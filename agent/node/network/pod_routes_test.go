// SPDX-License-Identifier: Apache-2.0

package network

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/tunnel"
)

func TestLostPodRouteCountsUntilItsPodEnds(t *testing.T) {
	held := tunnel.Allocation{
		Addr: netip.MustParseAddr("10.0.0.5"), Slot: block.Slot{Active: block.Owner{Namespace: "shop", Pod: "web", ContainerID: "c1"}},
	}
	listHeld := func() []tunnel.Allocation { return []tunnel.Allocation{held} }
	var routes deletedPodRoutes
	routes.noteLost(held, errors.New("no buffer space"))
	if err := routes.checkLost(listHeld); err == nil || !strings.Contains(err.Error(), "shop/web") {
		t.Errorf("got %v, want an error that names the pod", err)
	}
	held.Active.ContainerID = "c2"
	if err := routes.checkLost(listHeld); err != nil {
		t.Errorf("after another sandbox has got the address: %v", err)
	}
}
