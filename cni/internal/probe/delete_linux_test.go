// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"os"
	"testing"
)

// The null device is no namespace, so DeleteVeth fails if it looks for the link.
func TestNoVethHasANameThatIsTooLong(t *testing.T) {
	for name, isLookedUp := range map[string]bool{"76a8277347f-nic": true, "secondary-01-nic": false} {
		if err := NewLink(os.DevNull, name).DeleteVeth(); (err != nil) != isLookedUp {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
