// SPDX-License-Identifier: Apache-2.0

package multus

import (
	"fmt"
	"strings"
	"testing"
)

func TestBothForms(t *testing.T) {
	for text, mac := range map[string]string{
		"lan, infra/lab@data,\r\n lan\n": "",
		`[{"name": "lan"}, {"name": "lab", "namespace": "infra", "interface": "data"}, {"name": "lan", "mac": "02:00:00:00:00:01"}]`: "02:00:00:00:00:01",
	} {
		if got := ParseNetworks(text, "shop"); fmt.Sprint(got) != "[{shop lan net1 []  []} {infra lab data []  []} {shop lan net3 [] "+mac+" []}]" {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestOldKeyNamesTheInterfaceOfANetwork(t *testing.T) {
	got := ParseNetworks(`[{"name": "a", "interfaceRequest": "old"}, {"name": "b", "interface": "new", "interfaceRequest": "ignored"}]`, "shop")
	if fmt.Sprint(got) != "[{shop a old []  []} {shop b new []  []}]" {
		t.Errorf("got %v", got)
	}
}

func TestLongListIsCut(t *testing.T) {
	for _, text := range []string{strings.Repeat(",", 1<<18), "[" + strings.Repeat("{},", 1<<16) + "{}]"} {
		if got := ParseNetworks(text, "shop"); len(got) != MaxNetworks+1 || cap(got) > 4*MaxNetworks {
			t.Errorf("%.9s: %d networks, with room for %d", text, len(got), cap(got))
		}
	}
}
