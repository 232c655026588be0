// SPDX-License-Identifier: Apache-2.0

package search

import (
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestAnUnnamedRangeShowsThatItHasMoreEntries(t *testing.T) {
	entries := []pool.Interval{"10.0.0.0-10.0.0.3", "10.0.0.9", "10.0.0.254/31"}
	got := listRanges([]pool.AddressRange{{Addresses: entries}, {Name: "a", Addresses: entries}, {Addresses: entries[1:2]}})
	if want := "10.0.0.0-10.0.0.3 (+2 more), a, 10.0.0.9"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
