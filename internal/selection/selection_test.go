// SPDX-License-Identifier: Apache-2.0

package selection

import (
	"fmt"
	"testing"
)

func TestBothForms(t *testing.T) {
	want := "[{shop lan net1 []} {infra lab data []} {shop lan net3 []}]"
	for _, text := range []string{
		"lan, infra/lab@data,\r\n lan\n",
		`[{"name": "lan"}, {"name": "lab", "namespace": "infra", "interface": "data"}, {"name": "lan", "mac": "02:00:00:00:00:01"}]`,
	} {
		if got := Parse(text, "shop"); fmt.Sprint(got) != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}
