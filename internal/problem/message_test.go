// SPDX-License-Identifier: Apache-2.0

package problem

import "testing"

func TestCutAdvice(t *testing.T) {
	for message, want := range map[string][2]string{
		"10.0.0.1 is taken":                {"10.0.0.1 is taken", ""},
		"it is full. Wait. Or add a pool":  {"it is full", "Wait. Or add a pool"},
		"no pool (a: off. Enable it). Ask": {"no pool (a: off. Enable it)", "Ask"},
	} {
		if cause, steps := CutAdvice(message); [2]string{cause, steps} != want {
			t.Errorf("%q: got %q and %q", message, cause, steps)
		}
	}
}
