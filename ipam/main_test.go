// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"runtime/debug"
	"testing"
)

// TestMain collects garbage less often. The fault tests make thousands of small stores, so this saves a sixth of their time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
