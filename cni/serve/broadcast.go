// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"fmt"
	"os"
	"sync"
)

// kernelRelease returns a text such as "6.1.0-28-amd64", or "" if the release is unknown.
var kernelRelease = sync.OnceValue(func() string {
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	return string(release)
})

// hasLowBroadcast reports whether a release of Linux takes the first address of an IPv4 subnet for a
// second broadcast address. Linux 5.14 made it an ordinary address.
func hasLowBroadcast(release string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(release, "%d.%d", &major, &minor); err != nil {
		return false
	}
	return major < 5 || (major == 5 && minor < 14)
}
