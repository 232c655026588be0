// SPDX-License-Identifier: Apache-2.0

// Package once has a flaky test, for the tests of test/tier.
package once

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFailsOnce(t *testing.T) {
	if os.Mkdir(filepath.Join(os.Getenv("ALLOD_TIER_MARKS"), "failed"), 0o700) == nil {
		t.Error("out of luck")
	}
}
