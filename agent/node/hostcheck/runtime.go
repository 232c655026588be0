// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// RuntimeSockets returns an error if none of the sockets exists. An operator who has turned the access off has no sockets.
func RuntimeSockets(sockets []string) error {
	exists := func(socket string) bool {
		_, err := os.Stat(socket)
		return !errors.Is(err, fs.ErrNotExist)
	}
	if len(sockets) == 0 || slices.ContainsFunc(sockets, exists) {
		return nil
	}
	return fmt.Errorf("the agent finds no container runtime, so after a lost CNI DEL the next pod waits up to 15 minutes for its IP. It has tried %s. "+
		`Mount the directory of the runtime's socket and set ALLOD_CRI_SOCKET to its path, or set that to "off" (docs/install.md)`, strings.Join(sockets, ", "))
}
