// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// renamed returns the pool that takes over from old under this name.
func renamed(old Pool, name string) Pool {
	old.UID, old.Deleting, old.Status.Finalizer = "the UID of "+old.Name, true, true
	return Decide([]Pool{old, valid(name, old.Spec.CIDR.String())}, Evidence{})[1]
}

func TestFindMeant(t *testing.T) {
	hq := renamed(renamed(valid("lan", "10.0.0.0/24"), "office"), "hq")
	hq.UID = "the UID of hq"
	parts, err := Split(hq, 2, nil)
	if err != nil {
		t.Fatal(err)
	}
	withoutNames := valid("v4-1-0", "10.0.0.0/24", succeeds)
	for name, tt := range map[string]struct {
		pools          []Pool
		want, wantsFor string
	}{
		"its name":                     {[]Pool{hq}, "hq", "hq"},
		"a chain of renames":           {[]Pool{hq}, "hq", "lan office lan/static"},
		"an unknown name":              {[]Pool{hq}, "", "dmz h 10.1.0.0/24"},
		"a split after the renames":    {parts, "hq-0 hq-1", "hq lan 10.0.0.0/24"},
		"the name is in use again":     {[]Pool{hq, valid("lan", "10.1.0.0/24")}, "lan", "lan"},
		"named like a part":            {[]Pool{renamed(hq, "dmz-2")}, "", "dmz"},
		"a part without stored names":  {[]Pool{withoutNames}, "v4-1-0", "v4 v4-1"},
		"such a part after its rename": {[]Pool{renamed(withoutNames, "west")}, "west", "v4 v4-1-0"},
		"no successor":                 {[]Pool{valid("v4-1", "10.0.0.0/24")}, "", "v4"},
	} {
		for reference := range strings.FieldsSeq(tt.wantsFor) {
			var got []string
			for _, p := range FindMeant(tt.pools, reference) {
				got = append(got, p.Name)
			}
			if !slices.Equal(got, strings.Fields(tt.want)) {
				t.Errorf("%s: %s means %v, want %s", name, reference, got, tt.want)
			}
		}
	}
}

func TestFormerNamesAreLimited(t *testing.T) {
	p := valid("p0", "10.0.0.0/24")
	for i := range maxFormerNames + 1 {
		p = renamed(p, fmt.Sprint("p", i+1))
	}
	if len(p.FormerNames) != maxFormerNames || p.FormerNames[0] != "p1" {
		t.Errorf("got %v", p.FormerNames)
	}
}
