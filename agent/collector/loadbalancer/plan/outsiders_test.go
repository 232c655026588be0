// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestFullPoolNamesTheOutsidersInIt(t *testing.T) {
	for name, tt := range map[string]struct {
		other   given
		isNamed bool
	}{
		"an external IP":        {service("b", ofOtherClass, external(0)), true},
		"another load balancer": {service("b", ofOtherClass, shows(0)), true},
		"outside the pool":      {service("b", ofOtherClass, external(200)), false},
	} {
		s := stateOf(service("a"), tt.other, reserved("printer", 0), pod(1), pod(2), pod(3))
		got := Decide(s).Steps[0].Statuses[0].Condition
		if got.Reason != PoolExhausted || strings.Contains(got.Message, fmt.Sprint(s.Services[1])) != tt.isNamed {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
