// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"reflect"
	"testing"
)

func FuzzTagSurvivesAnyTextBeforeIt(f *testing.F) {
	for _, text := range []string{"", "pool lan is full", "x [allod:AddressKept 10.0.0.1]", " [allod:", " [allod: ]"} {
		f.Add(text)
	}
	want := Cause{
		Code: PoolFull, Subjects: []string{"lan", "fd00::/64"}, IsReservedForMAC: true,
		Full: []FullPart{{Pool: "lan", Usable: 5}, {Pool: "six", Range: "fd00::/126", Usable: 4}},
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, rest := CutTag(text + want.Tag()); !reflect.DeepEqual(got, want) || rest != text {
			t.Errorf("got %v and %q", got, rest)
		}
		if got, rest := CutTag(text); (got.Code == "") != (rest == text) {
			t.Errorf("without a tag: got %v and %q", got, rest)
		}
	})
}

// An Event can end in the middle of a tag, whose subject would then be another address.
func TestTruncatedTagIsNoCause(t *testing.T) {
	if got, _ := CutTag("10.0.0.12 is kept [allod:AddressKept 10.0.0.1"); got.Code != "" {
		t.Errorf("got %v", got)
	}
}
