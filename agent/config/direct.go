// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"os"
	"path/filepath"
)

// EnvCallLog names a file. The modes of allod-agent log each call to an API server there, one per line.
// The log is for measurements and for finding faults.
const EnvCallLog = "ALLOD_CALL_LOG"

// CallLog returns the path of the log of API calls; "" for no log.
func CallLog() (string, error) {
	path := os.Getenv(EnvCallLog)
	if path != "" && !filepath.IsAbs(path) {
		return "", fmt.Errorf("%s: %q is not an absolute path", EnvCallLog, path)
	}
	return path, nil
}
