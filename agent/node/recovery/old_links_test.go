// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/vmipam"
)

func netnsOf(mountedAt int64) agentapi.Netns {
	return agentapi.Netns{Path: fmt.Sprint("/run/netns/", mountedAt), Inode: 7, MountedAt: mountedAt}
}

// listOldLinks returns the answer to the ADD of the next sandbox of pod u1.
func (s testSpace) listOldLinks(change func(*podrequest.Request)) ([]agentapi.OldLink, error) {
	p := requestOf(nextSandbox())
	p.Sent.Netns = netnsOf(2)
	change(&p)
	must(s.t, s.Recorder.BeginAdd(p.Sent))
	who, err := s.Recorder.Admit(s.t.Context(), p)
	if err != nil {
		return nil, err
	}
	return s.Recorder.ListOldLinks(who, p.Sent), nil
}

func TestOldLinks(t *testing.T) {
	link := agentapi.OldLink{Netns: netnsOf(1), IfName: "eth0", MainPlugin: "ptp"}
	ofOther := with(link, func(l *agentapi.OldLink) { l.IsOfOtherPod = true })
	forgetOther := func(e *ledger.Entry) { e.PodUID, e.IsForgotten = "u2", true }
	inFuture := netnsOf(time.Now().Add(time.Hour).UnixNano())
	for name, tt := range map[string]struct {
		entry   func(*ledger.Entry)
		request func(*podrequest.Request)
		isReady bool
		want    agentapi.OldLink
		wantErr error
	}{
		"the pod's earlier sandbox":    {want: link},
		"its other interface":          {request: func(p *podrequest.Request) { p.Sent.IfName = "net1" }, want: link},
		"the plugin has removed it":    {request: func(p *podrequest.Request) { p.Sent.Removed = []agentapi.OldLink{link} }},
		"a repeated ADD":               {request: func(p *podrequest.Request) { p.Sent.ContainerID = "u1" }},
		"the same namespace":           {entry: func(e *ledger.Entry) { e.Netns = netnsOf(2) }},
		"an entry of an older version": {entry: func(e *ledger.Entry) { e.Netns = agentapi.Netns{} }},
		"an older plugin":              {request: func(p *podrequest.Request) { p.Sent.Netns = agentapi.Netns{} }},
		"the source of a migration":    {entry: func(e *ledger.Entry) { e.PodUID, e.VM, e.VMIUID = "source", "db", "vmi" }},

		"a later sandbox that is starting":  {entry: func(e *ledger.Entry) { e.Netns = netnsOf(3) }, wantErr: ledger.ErrLate},
		"the same, on another interface":    {entry: func(e *ledger.Entry) { e.Netns, e.IfName = netnsOf(3), "net1" }, wantErr: ledger.ErrLate},
		"a running one, whatever its times": {entry: func(e *ledger.Entry) { e.IfName = "net1" }, isReady: true, wantErr: ledger.ErrLate},
		"the ADD's namespace is gone":       {request: func(p *podrequest.Request) { p.Sent.Netns = agentapi.Netns{Path: "gone"} }, wantErr: ledger.ErrLate},
		"the clock has been set back": {
			entry: func(e *ledger.Entry) { e.Netns = inFuture }, want: with(link, func(l *agentapi.OldLink) { l.Netns = inFuture }),
		},

		"another pod's forgotten sandbox": {entry: forgetOther, want: ofOther},
		"the plugin has skipped that":     {entry: forgetOther, request: func(p *podrequest.Request) { p.Sent.Skipped = []agentapi.OldLink{ofOther} }},
		"an older plugin meets that":      {entry: forgetOther, request: func(p *podrequest.Request) { p.Sent.Netns = agentapi.Netns{} }},
		"the ADD uses that namespace":     {entry: forgetOther, request: func(p *podrequest.Request) { p.Sent.Netns = netnsOf(1) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			if tt.isReady {
				s.sandboxes = ready("u1")
			}
			e := entryOf("u1", "10.0.0.2")
			e.Netns, e.Wiring.Plugin = link.Netns, link.MainPlugin
			if tt.entry != nil {
				tt.entry(&e)
			}
			must(t, s.Recorder.Load(), s.Recorder.Ledger.Put(e))
			got, err := s.listOldLinks(func(p *podrequest.Request) {
				if tt.request != nil {
					tt.request(p)
				}
			})
			var want []agentapi.OldLink
			if tt.want.Netns.IsKnown() {
				want = append(want, tt.want)
			}
			if !slices.Equal(got, want) || !errors.Is(err, tt.wantErr) {
				t.Errorf("got %+v, %v; want %+v, %v", got, err, want, tt.wantErr)
			}
		})
	}
}

// An operator has released the address of a forgotten sandbox, or its record has been lost for longer than the grace period.
func TestComparisonLeavesAnEntryWithALinkToTheSweep(t *testing.T) {
	for _, mayBeLost := range []bool{false, true} {
		s := newSpace(t)
		e := with(entryOf("u1", "10.0.0.2"), func(e *ledger.Entry) { e.Netns = netnsOf(1) })
		must(t, s.Recorder.Load(), s.Recorder.Ledger.Put(e))
		s.adopter.comparedSuspicions.Store(s.adopter.suspicions.Load())
		if mayBeLost {
			s.adopter.suspectLoss()
		}
		s.sandboxes, s.holderState = ready(), vmipam.Ended
		must(t, s.compare())
		s.wantHolders(addr2, map[bool]string{true: "u1"}[mayBeLost], "u1")
	}
}
