// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const lanManifest = "apiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: {name: lan}\nspec:\n  cidr: 192.168.10.0/24\n"

func TestEmptyValues(t *testing.T) {
	for field, want := range map[string]string{
		"ranges:":               "error: line 6",
		"ranges: ~":             "error: line 6",
		"ranges: []":            "error: line 6",
		"nodeSelector:":         "line 6: IPPool/lan: spec.nodeSelector",
		`namespaceSelector: ""`: "line 6: IPPool/lan: spec.namespaceSelector",
		"allowedUses:":          "line 6: IPPool/lan: spec.allowedUses",
		"assignmentMode:":       "line 6: IPPool/lan: spec.assignmentMode",
		"addressSpace:":         "line 6: IPPool/lan: spec.addressSpace",
		"ranges:\n  - addresses: [192.168.10.7]\n    podSelector:": "line 8: IPPool/lan: spec.ranges[0].podSelector",
		"nodeSelector: zone=a": "",
		"gateway:":             "",
	} {
		_, warnings, err := Read(strings.NewReader(lanManifest+"  "+field+"\n"), nil)
		got := strings.Join(warnings, "\n")
		if err != nil {
			got = "error: " + err.Error()
		}
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: got %q, want %q", field, got, want)
		}
	}
}

// A reservation that was meant for another address space would withhold nothing there.
func TestEmptyAddressSpaceOfAReservation(t *testing.T) {
	const reservation = "apiVersion: ipam.allod.io/v1alpha1\nkind: IPReservation\nmetadata: {name: r}\nspec:\n  reservedCIDRs: [192.168.10.8/30]\n"
	for field, wantWarning := range map[string]bool{"addressSpace:": true, `addressSpace: ""`: true, "addressSpace: blue": false, "": false} {
		_, warnings, err := Read(strings.NewReader(reservation+"  "+field+"\n"), nil)
		got := strings.Join(warnings, "\n")
		if err != nil || (got != "") != wantWarning || (wantWarning && !strings.HasPrefix(got, "line 6: IPReservation/r: spec.addressSpace")) {
			t.Errorf("%q: got %q, %v", field, got, err)
		}
	}
}

func TestPoolsAndReservationsReadTheSameSpellings(t *testing.T) {
	const reservation = "apiVersion: ipam.allod.io/v1alpha1\nkind: IPReservation\nmetadata: {name: r}\nspec: {reservedCIDRs: [%q]}\n"
	for _, text := range []string{
		"192.168.10.8-192.168.10.11", " 192.168.10.8 - 192.168.10.11 ", "192.168.10.8–192.168.10.11", "192.168.10.8\u00a0—\u00a0192.168.10.11",
		"192.168.10.8−192.168.10.11", " 192.168.10.8/30\t",
	} {
		manifest := lanManifest + fmt.Sprintf("  ranges: [{addresses: [%q]}]\n---\n", text) + fmt.Sprintf(reservation, text)
		objects, _, err := Read(strings.NewReader(manifest), nil)
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		inRange, reserved := objects[0].(*v1alpha1.IPPool).Spec.Ranges[0].Addresses[0], objects[1].(*v1alpha1.IPReservation).Spec.ReservedCIDRs
		if !slices.Contains([]string{"192.168.10.8-192.168.10.11", "192.168.10.8/30"}, inRange) || !slices.Equal(reserved, []string{"192.168.10.8/30"}) {
			t.Errorf("%q: the range has %q, and the reservation %q", text, inRange, reserved)
		}
	}
}

func TestLimitsOfAManifest(t *testing.T) {
	const inPool = `{"apiVersion":"ipam.allod.io/v1alpha1","kind":"IPPool","metadata":{"name":"p","annotations":{"a":"\"[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[["}},"spec":{"cidr":"10.0.0.0/24"}}`
	nested := func(n int) string {
		return strings.Repeat(`{"kind":"List","items":[`, n) + inPool + strings.Repeat("]}", n)
	}
	for name, tt := range map[string]struct {
		text      string
		maxErrors int
	}{
		"a list in a list":      {nested(2), 0},
		"lists in lists":        {nested(maxNesting), 1},
		"the same in YAML":      {strings.Repeat("- ", maxNesting) + inPool, 1},
		"too many values":       {"[" + strings.Repeat("{},", maxValues+1) + "{}]", 1},
		"too many in few lines": {strings.Repeat(strings.Repeat("- ", 20)+"x\n", maxValues/20), 1},
		"errors in a list":      {"[" + strings.Repeat("{},", 10*maxErrors) + "{}]", maxErrors + 1},
		"errors in each of all": {strings.Repeat("a: [\n---\n", 10*maxErrors), maxErrors + 1},
	} {
		got := 0
		if _, _, err := Read(strings.NewReader(tt.text), nil); err != nil {
			got = strings.Count(err.Error(), "\n") + 1
		}
		if got != tt.maxErrors {
			t.Errorf("%s: %d errors, want %d", name, got, tt.maxErrors)
		}
	}
}
