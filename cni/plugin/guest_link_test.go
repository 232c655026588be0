// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

// The null device is no namespace, so each attempt ends in a warning.
func TestOnlyALauncherUnderPTPLosesItsVeth(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	for _, tc := range []struct{ main, pod, netns, ifName, want string }{
		{"ptp", "virt-launcher-db-x", os.DevNull, "eth0", "eth0-nic"},
		{"ptp", "virt-launcher-db-x", os.DevNull, "pod76a8277347f", "76a8277347f-nic"},
		{"ptp", "virt-launcher-db-x", "", "eth0", ""},
		{"ptp", "virt-launcher-db-x", t.TempDir() + "/removed", "eth0", ""},
		{"ptp", "web", os.DevNull, "eth0", ""},
		{"bridge", "virt-launcher-db-x", os.DevNull, "eth0", ""},
	} {
		var log strings.Builder
		slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
		var c Conf
		c.Type, c.Netns = tc.main, tc.netns
		c.deleteGuestLink(agentapi.Pod{Name: tc.pod}, tc.ifName)
		_, rest, _ := strings.Cut(log.String(), "interface=")
		if got, _, _ := strings.Cut(rest, " "); got != tc.want {
			t.Errorf("%+v: the log has %q", tc, log.String())
		}
	}
}
