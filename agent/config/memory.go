// SPDX-License-Identifier: Apache-2.0

package config

import "os"

// HasGoMemorySettings reports whether the environment tells the Go runtime when to collect garbage.
func HasGoMemorySettings() bool { return os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" }
