// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

func TestTargetOfAMigrationHasTheIPOfItsGuest(t *testing.T) {
	at := snapshot.Place{Addr: netip.MustParseAddr("10.1.0.21")}
	at.Slot.Active, at.Slot.Alternate = block.Owner{PodUID: "source"}, block.Owner{PodUID: "target", MigrationUID: "m"}
	var i Interface
	i.Request.V4.Count, i.Request.Fixed = 1, []choice.FixedIP{{Addr: netip.MustParseAddr("10.1.0.6"), Source: choice.Reserved}}
	if got := (Pod{Meta: kube.Meta{UID: "target"}}).FindSource(i, at); got != choice.Guest {
		t.Errorf("got %q", got)
	}
}
