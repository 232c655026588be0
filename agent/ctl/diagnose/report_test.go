// SPDX-License-Identifier: Apache-2.0

package diagnose

import "testing"

func TestACommandGoesWithItsIntroduction(t *testing.T) {
	for want, f := range map[string]Finding{
		"":                {Next: "Look:"},
		"Wait. Then act.": {Next: "Wait. Then act.", Lead: "Look:"},
	} {
		f.Command = explainNodeCommand("a")
		if got := f.WithoutCommand(); got.Advice() != want || got.Command.String() != "" {
			t.Errorf("got %q and %q, want %q", got.Advice(), got.Command, want)
		}
	}
}
