// SPDX-License-Identifier: Apache-2.0

package serve

import "testing"

func TestHasLowBroadcast(t *testing.T) {
	for release, want := range map[string]bool{
		"4.18.0-553.el8_10.x86_64\n": true, "5.4.0-216-generic": true, "5.13.19": true,
		"5.14.0-503.el9": false, "6.1.0-28-amd64\n": false, "": false,
	} {
		if got := hasLowBroadcast(release); got != want {
			t.Errorf("%q: got %t", release, got)
		}
	}
}
