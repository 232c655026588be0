// SPDX-License-Identifier: Apache-2.0

package problem

import "testing"

func TestTextSurvivesParse(t *testing.T) {
	for text, pool := range map[string]string{"pool lan": "lan", "node lan": "", "affinity 10.0.0.0/26 of host:a": "", "journal": ""} {
		if s := ParseSubject(text); s.String() != text || s.NameOf(KindPool) != pool {
			t.Errorf("%q: got %#v", text, s)
		}
	}
}
