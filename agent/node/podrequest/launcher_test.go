// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/vmipam"
)

// oneInstance answers for every VMI, and counts the calls.
type oneInstance struct {
	LiveReader
	err   error
	reads int
}

func (o *oneInstance) InstanceWithTaps(context.Context, string, string) (vmipam.Instance, error) {
	if o.reads++; o.err != nil {
		return vmipam.Instance{}, o.err
	}
	return vmipam.Instance{Node: "source", BridgedLinks: []string{"net1"}}, nil
}

func TestOnlyATargetOnASegmentAsksForItsGuest(t *testing.T) {
	target := &vmipam.Launcher{MigrationUID: "m1"}
	for name, tt := range map[string]struct {
		launcher  *vmipam.Launcher
		isSegment bool
		err       error
		want      bool
		wantReads int
	}{
		"a target":          {target, true, nil, true, 1},
		"an unreadable VMI": {target, true, errors.New("down"), false, 1},
		"under ptp":         {target, false, nil, false, 0},
		"a first start":     {&vmipam.Launcher{}, true, nil, false, 0},
		"an ordinary pod":   {nil, true, nil, false, 0},
	} {
		live := &oneInstance{err: tt.err}
		s := Surroundings{Node: "target", Live: live, VMs: &vmipam.Client{}, Log: slog.New(slog.DiscardHandler)}
		r := agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "net1"}, Segment: tt.isSegment}
		if got := s.awaitsGuest(t.Context(), r, tt.launcher); got != tt.want || live.reads != tt.wantReads {
			t.Errorf("%s: got %t after %d reads", name, got, live.reads)
		}
	}
}
