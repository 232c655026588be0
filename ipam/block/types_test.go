// SPDX-License-Identifier: Apache-2.0

package block

import "testing"

func TestLifecycles(t *testing.T) {
	type properties struct{ endsWithSandbox, passesToNextPod, migrates, endsWithBlock bool }
	for typ, want := range map[Type]properties{
		Workload:        {endsWithSandbox: true},
		Sticky:          {passesToNextPod: true},
		VM:              {migrates: true},
		WindowsReserved: {endsWithBlock: true},
		Foreign:         {endsWithBlock: true},
		LoadBalancer:    {},
		IPIPTunnel:      {},
		VXLANTunnel:     {},
		VXLANV6Tunnel:   {},
		WireguardTunnel: {},
		WireguardV6:     {},
		"newer":         {},
		"":              {}, // a line that cannot be read
	} {
		got := properties{typ.EndsWithSandbox(), typ.PassesToNextPod(), typ.Migrates(), typ.lifecycle() == endsWithBlock}
		if got != want {
			t.Errorf("type %q: %+v, want %+v", typ, got, want)
		}
	}
}
