// SPDX-License-Identifier: Apache-2.0

package record

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

// An older collector activates a spec without recording it. Pods have its gateway by then, so the recorded one must not return.
func TestRecordedSpecCountsOnlyForItsGeneration(t *testing.T) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{First: true}}.WithDefaults()
	active := pool.Decide([]pool.Pool{{Name: "lan", Generation: 1, Spec: spec}}, pool.Evidence{})[0]
	for name, tt := range map[string]struct {
		written                string
		decidedGeneration      int64
		want                   string
		wantEdit, wantRecorded bool
	}{
		"a new gateway waits":                  {gatewaySecond, 1, gatewayFirst, true, true},
		"an older collector has activated it":  {gatewaySecond, 2, gatewaySecond, false, false},
		"it has activated the same spec again": {gatewayFirst, 2, gatewayFirst, false, false},
	} {
		o := FromPool(active)
		o.Generation, o.Spec.Gateway, o.Status.Conditions[0].ObservedGeneration = 2, tt.written, tt.decidedGeneration
		p, err := o.Pool()
		if got := formatGateway(p.Spec.Gateway); err != nil || got != tt.want || (p.Edit != nil) != tt.wantEdit || p.IsSpecRecorded != tt.wantRecorded {
			t.Errorf("%s: gateway %s, edit %+v, recorded: %t, %v", name, got, p.Edit, p.IsSpecRecorded, err)
		}
	}
}
