// SPDX-License-Identifier: Apache-2.0

package problem

import "testing"

func TestSubjectHasANameOnlyForItsKind(t *testing.T) {
	for s, want := range map[Subject]struct{ text, pool string }{
		AboutPool("lan"): {"pool lan", "lan"}, AboutNode("lan"): {"node lan", ""}, {Name: "pool lan"}: {"pool lan", ""},
	} {
		if s.String() != want.text || s.NameOf(KindPool) != want.pool {
			t.Errorf("%#v: got %q and %q", s, s, s.NameOf(KindPool))
		}
	}
}
