// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestWhichPortsLeadOutOfABridge(t *testing.T) {
	port := linkState{kind: "veth", bridge: 7, isLowerFar: true, lowerNetns: 1}
	for name, tt := range map[string]struct {
		link linkState
		want bool
	}{
		"the port itself":               {port, false},
		"a card":                        {linkState{bridge: 7}, true},
		"a card of another bridge":      {linkState{bridge: 8}, false},
		"a VLAN of another namespace":   {linkState{kind: "vlan", bridge: 7, isLowerFar: true, lowerNetns: 2}, true},
		"a veth within the host":        {linkState{kind: "veth", bridge: 7}, true},
		"a veth to another namespace":   {linkState{kind: "veth", bridge: 7, isLowerFar: true, lowerNetns: 2, flags: unix.IFF_LOWER_UP}, true},
		"the veth of an unfinished ADD": {linkState{kind: "veth", bridge: 7, isLowerFar: true, lowerNetns: 2, flags: unix.IFF_UP}, false},
		"another veth of the pod":       {linkState{kind: "veth", bridge: 7, isLowerFar: true, lowerNetns: 1, flags: unix.IFF_LOWER_UP}, false},
	} {
		if got := tt.link.isWayOutFor(port); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
