// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func FuzzNamesDoNotChangeTheCauseOrTheSentence(f *testing.F) {
	for _, name := range []string{"", "eth0", "[allod:Other]", "x] [allod:AddressKept 10.0.0.1]", "a) (ADD b"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		tag := Cause{Code: NoEligiblePool, Subjects: []string{name}}.Tag()
		cause, rest := CutTag("no pool" + tag + FormatDetails(Subject{Name: name}, name) + "; and more")
		if got := CutDetails(rest); cause.Code != NoEligiblePool || got != "no pool; and more" {
			t.Errorf("got %v and %q", cause, got)
		}
	})
}

func TestEventThatEndsInItsDetailsKeepsCauseAndSentence(t *testing.T) {
	text := "full" + Cause{Code: PoolFull}.Tag() + FormatDetails(Subject{Name: "eth0 of container 3a59"})
	cause, rest := CutTag(text[:len(text)-3])
	if got := CutDetails(rest); cause.Code != PoolFull || got != "full" {
		t.Errorf("got %v and %q", cause, got)
	}
}

func TestAllAbridgementsOfAnErrorApply(t *testing.T) {
	inner := WithAbridgement(errors.New("b, c"), Abridgement{Long: ", c", Detail: "c"})
	err := WithAbridgement(fmt.Errorf("a: %w", inner), Abridgement{Long: "a: ", Short: "A "})
	sentence, details := Abridge(err.Error()+"; d", err)
	if err.Error() != "a: b, c" || sentence != "A b; d" || !slices.Equal(details, []string{"c"}) {
		t.Errorf("%q gives %q and %q", err, sentence, details)
	}
}
