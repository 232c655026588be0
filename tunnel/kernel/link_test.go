// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// Case T59: Linux answers EOPNOTSUPP for an unknown kind of link. The kernel of test/netns/kernel
// has VXLAN, so no spec there meets this error.
func TestMissingModule(t *testing.T) {
	if err := explainLink(unix.EOPNOTSUPP, tunnel.Link{}); !errors.Is(err, tunnel.ErrUnsupported) || !strings.Contains(err.Error(), "modprobe vxlan") {
		t.Errorf("got %v", err)
	}
}
