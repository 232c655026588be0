// SPDX-License-Identifier: Apache-2.0

package selection

import (
	"slices"
	"testing"
)

func TestBothForms(t *testing.T) {
	want := []Network{{"shop", "lan", "net1"}, {"infra", "lab", "data"}, {"shop", "lan", "net3"}}
	for _, text := range []string{
		"lan, infra/lab@data,\r\n lan\n",
		`[{"name": "lan"}, {"name": "lab", "namespace": "infra", "interface": "data"}, {"name": "lan", "ips": ["10.0.0.1"]}]`,
	} {
		if got := Parse(text, "shop"); !slices.Equal(got, want) {
			t.Errorf("%q: %v", text, got)
		}
	}
}
