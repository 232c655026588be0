// SPDX-License-Identifier: Apache-2.0

package config

import (
	"os"
	"runtime/debug"
)

// LimitHeapGrowth makes this process collect its garbage when the heap has grown by percent, unless the environment
// sets GOGC or GOMEMLIMIT. It trades CPU for a lower peak, because Go's default lets the heap double.
func LimitHeapGrowth(percent int) {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(percent)
	}
}
