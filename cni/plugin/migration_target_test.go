// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

// Any other pod would lose its network. The namespace does not exist, so each attempt ends in a warning.
func TestOnlyATargetOnASegmentIsSilenced(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	for _, tc := range []struct{ awaitsGuest, segment, silenced bool }{
		{awaitsGuest: true, segment: true, silenced: true}, {awaitsGuest: true}, {segment: true},
	} {
		var log strings.Builder
		slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
		var c Conf
		c.Netns, c.Segment = filepath.Join(t.TempDir(), "absent"), tc.segment
		c.silenceTarget("net1", agentapi.AddReply{AwaitsGuest: tc.awaitsGuest})
		if strings.Contains(log.String(), "interface=net1") != tc.silenced {
			t.Errorf("%+v: the log has %q", tc, log.String())
		}
	}
}
