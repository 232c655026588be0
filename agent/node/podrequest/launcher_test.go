// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/allod/allod/agent/kube"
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
	return vmipam.Instance{Node: "source", BridgedLinks: []string{"net1"}, GuestLinks: []string{"net1"}, FirstLinks: []string{"net1"}}, nil
}

func (o *oneInstance) Instance(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	return o.InstanceWithTaps(ctx, namespace, name)
}

func TestWhichInterfacesAreNotFirst(t *testing.T) {
	started, target, down := &vmipam.Launcher{}, &vmipam.Launcher{MigrationUID: "m1"}, errors.New("down")
	for name, tt := range map[string]struct {
		launcher      *vmipam.Launcher
		link          string
		impliesRoutes bool
		err           error
		want          bool
		wantReads     int
	}{
		"the guest's first network":          {started, "net1", true, nil, false, 1},
		"its second":                         {started, "net2", true, nil, true, 1},
		"the first in a target":              {target, "net1", true, nil, false, 1},
		"one that a migration adds":          {target, "net2", true, nil, true, 1},
		"the launcher's own":                 {started, "eth0", true, nil, false, 0},
		"typed routes":                       {started, "net2", false, nil, false, 0},
		"a pod that is no launcher":          {nil, "net1", true, nil, true, 0},
		"an unreadable instance":             {started, "net1", true, down, false, 1},
		"an unreadable instance of a target": {target, "net1", true, down, false, 1},
	} {
		live := &oneInstance{err: tt.err}
		rd := Reader{Node: "target", Objects: besideCluster{pod: kube.Meta{Launcher: tt.launcher}}, Live: live, Log: slog.New(slog.DiscardHandler)}
		r := requestOn(tt.link)
		r.ImpliesRoutes, r.Segment = tt.impliesRoutes, tt.launcher == target
		if got, err := rd.Read(t.Context(), r); !errors.Is(err, tt.err) || got.IsNotFirst != tt.want || live.reads != tt.wantReads {
			t.Errorf("%s: got %t after %d reads, %v", name, got.IsNotFirst, live.reads, err)
		}
	}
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
		rd := Reader{Node: "target", Objects: besideCluster{pod: kube.Meta{Launcher: tt.launcher}}, Live: live, Log: slog.New(slog.DiscardHandler)}
		r := requestOn("net1")
		r.Segment = tt.isSegment
		if got, err := rd.Read(t.Context(), r); err != nil || got.AwaitsGuest != tt.want || live.reads != tt.wantReads {
			t.Errorf("%s: got %t after %d reads, %v", name, got.AwaitsGuest, live.reads, err)
		}
	}
}

// A probe needs the instance also on a network that is no segment.
func TestOnlyTheInterfacesOfARunningGuestSkipTheProbe(t *testing.T) {
	target := &vmipam.Launcher{MigrationUID: "m1"}
	for name, tt := range map[string]struct {
		launcher  *vmipam.Launcher
		link      string
		want      bool
		wantReads int
	}{
		"the guest has it":      {target, "net1", true, 1},
		"the migration adds it": {target, "net2", false, 1},
		"a first start":         {&vmipam.Launcher{}, "net1", false, 0},
		"an ordinary pod":       {nil, "net1", false, 0},
	} {
		live := &oneInstance{}
		rd := Reader{Node: "target", Objects: besideCluster{pod: kube.Meta{Launcher: tt.launcher}}, Live: live, Log: slog.New(slog.DiscardHandler)}
		r := requestOn(tt.link)
		r.Probe = &agentapi.ProbeReport{}
		if got, err := rd.Read(t.Context(), r); err != nil || got.SkipsProbe != tt.want || got.AwaitsGuest || live.reads != tt.wantReads {
			t.Errorf("%s: got %+v after %d reads, %v", name, got.AddInput, live.reads, err)
		}
	}
}
