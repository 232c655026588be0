// SPDX-License-Identifier: Apache-2.0

package config

import "os"

// AllowsColor reports whether the environment permits colours on a terminal. See https://no-color.org.
func AllowsColor() bool { return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" }
