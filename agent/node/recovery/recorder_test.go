// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// No comparison has run, so only the Recorder knows that the free address is in use (INV-1).
func TestAddAvoidsAnAddressWithoutARecord(t *testing.T) {
	for name, use := range map[string]func(testSpace){
		"an entry": func(s testSpace) { must(s.t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2"))) },
		"a report": func(s testSpace) { s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)} },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			use(s)
			if s.add(sandboxOwner("static"), addr2) == nil {
				t.Error("another pod got the address by asking")
			}
			var err error
			for i := 0; err == nil; i++ {
				err = s.add(sandboxOwner(fmt.Sprint("pod", i)))
			}
			if h := s.readRecord(addr2); !errors.Is(err, ipam.ErrExhausted) || h.State == block.Allocated {
				t.Errorf("got %v; the record is %+v", err, h)
			}
			must(t, s.add(nextSandbox(), addr2))
			s.wantHolders(addr2, "next", "next")
		})
	}
}

func TestAddFailsWithoutItsEntry(t *testing.T) {
	s, lock := newSpace(t), filepath.Join(t.TempDir(), "lock")
	must(t, os.WriteFile(ledger.Dir(lock), nil, 0o600))
	s.Recorder.Ledger = ledger.New(lock, t.TempDir(), "1", discard)
	if s.add(sandboxOwner("u1")) == nil {
		t.Error("the ADD has succeeded")
	}
}

func TestLateAddTakesNothing(t *testing.T) {
	for name, prove := range map[string]func(testSpace){
		"the other sandbox runs": func(s testSpace) { s.sandboxes = ready("u1") },
		"its sandbox has had a DEL": func(s testSpace) {
			s.Recorder.Ledger.NoteEnded(delOf("next").Attachment)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			prove(s)
			must(t, s.add(sandboxOwner("u1"), addr2), s.add(sandboxOwner("u1")))
			for _, entry := range []string{"u1", ""} {
				if s.add(nextSandbox()) == nil {
					t.Error("the ADD has succeeded")
				}
				s.wantHolders(addr2, "u1", entry)
				must(t, s.Recorder.Ledger.End(isAny))
			}
			s.sandboxes = ready()
			s.Recorder.Ledger.NoteEnded(delOf("u1").Attachment)
			must(t, s.add(nextSandbox()))
			s.wantHolders(addr2, "next", "next")
		})
	}
}

func TestWithoutARuntimeTheKubeletSaysWhichSandboxRuns(t *testing.T) {
	for name, end := range map[string]func(testSpace){
		"the kubelet reports no sandbox": func(s testSpace) { s.pods[0].HasSandbox = false },
		"it reports another address":     func(s testSpace) { s.pods[0].IPs = []netip.Addr{addr2.Next()} },
		"the sandbox has had a DEL":      func(s testSpace) { s.Recorder.Ledger.NoteEnded(delOf("u1").Attachment) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			s.sandboxes = nil
			must(t, s.add(sandboxOwner("u1"), addr2))
			s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
			s.pods[0].HasSandbox = true
			if err := s.add(nextSandbox()); !errors.Is(err, ledger.ErrLate) {
				t.Errorf("got %v", err)
			}
			end(s)
			must(t, s.add(nextSandbox()))
		})
	}
}

func TestNewRecordWithoutAnEntryWaitsForTheKubelet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpace(t)
		s.sandboxes = nil
		must(t, s.add(sandboxOwner("u1"), addr2), s.Recorder.Ledger.End(isAny))
		s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.LacksSandbox = true })}
		if err := s.add(nextSandbox()); !errors.Is(err, ledger.ErrLate) {
			t.Errorf("got %v", err)
		}
		<-time.After(reportDelay)
		must(t, s.add(nextSandbox()))
	})
}

func reserve(s testSpace) {
	r := pool.Reservation{Name: withheld.ReservationName(""), CIDRs: []netip.Prefix{netip.PrefixFrom(addr2, 32)}}
	_, err := s.mem.Store().Reservations.Create(s.t.Context(), r.Name, r)
	must(s.t, err)
}

func TestCollectorWithholdsAStaticAddressOnlyFromOthers(t *testing.T) {
	s := newSpace(t)
	reserve(s)
	if err := s.add(sandboxOwner("u1"), addr2); !errors.Is(err, errWithheld) {
		t.Errorf("got %v", err)
	}
	s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
	must(t, s.add(sandboxOwner("u1"), addr2), s.add(nextSandbox(), addr2), s.Recorder.Ledger.End(isAny))
	third := with(nextSandbox(), func(o *block.Owner) { o.ContainerID = "third" })
	if err := s.add(third, addr2); !errors.Is(err, errWithheld) {
		t.Errorf("its own report is recorded, and so not the reason: got %v", err)
	}
}

// The store keeps an address for pod u1 or its VM, but the record may come from a backup (INV-1).
func TestKeptAddressThatAnotherPodHas(t *testing.T) {
	report := func(s testSpace) { s.pods = []kube.PodState{adoptPod("u2", "10.0.0.2", nil)} }
	against := func(change func(*ledger.Entry)) func(testSpace) {
		return func(s testSpace) { report(s); must(t, s.Recorder.Ledger.Put(with(launcherEntry(), change))) }
	}
	for _, tt := range []struct {
		name               string
		use                func(testSpace)
		want, wantOfTarget error
	}{
		{"an entry", func(s testSpace) { must(t, s.Recorder.Ledger.Put(entryOf("u2", "10.0.0.2"))) }, ledger.ErrTaken, ledger.ErrTaken},
		{"a report", report, errWithheld, nil},
		{"a reservation", reserve, errWithheld, nil},
		{"a report against its entry", func(s testSpace) { report(s); must(t, s.Recorder.Ledger.Put(launcherEntry())) }, nil, nil},
		{"a report against a repeated ADD", against(func(e *ledger.Entry) { e.ContainerID = "next" }), nil, nil},
		{"a report against a guess", against(asGuess), errWithheld, nil},
		{"a report against its entry in another space", against(inBlue), errWithheld, nil},
		{"direct mode sees no report", func(s testSpace) { report(s); s.Recorder.ListReports = nil }, nil, nil},
	} {
		s := newSpace(t)
		tt.use(s)
		h := with(heldBy("u1", "10.0.0.2"), func(h *ipam.Allocation) { h.Block = testBlock })
		ctx, who := t.Context(), Applicant{entry: ledger.EntryOf("", nextSandbox())}
		if isKept, err := s.Recorder.IsKeptFrom(ctx, who, h, true); isKept || !errors.Is(err, tt.want) {
			t.Errorf("%s, the pod needs the address: %t, %v", tt.name, isKept, err)
		}
		if isKept, err := s.Recorder.IsKeptFrom(ctx, who, h, false); isKept != errors.Is(tt.want, errWithheld) {
			t.Errorf("%s, any address will do: %t, %v", tt.name, isKept, err)
		}
		got := ipam.Assigned{V4: []ipam.Assignment{{Addr: addr2, Block: testBlock}}}
		for migration, want := range map[string]error{"": tt.want, "m": tt.wantOfTarget} {
			if err := s.Recorder.CheckResult(ctx, Applicant{entry: who.entry, launcher: &vmipam.Launcher{MigrationUID: migration}}, got); !errors.Is(err, want) {
				t.Errorf("%s, a launcher with the migration %q: %v", tt.name, migration, err)
			}
		}
	}
}

func delOf(uid string) ipam.DetachRequest {
	return ipam.DetachRequest{Attachment: sandboxOwner(uid).Attachment()}
}

// A backup names pod u1 for the address that u2 has now (INV-2).
func TestDelAndGCKeepTheAddressOfAnotherEntry(t *testing.T) {
	s := newSpace(t)
	b := s.Recorder
	must(t, s.add(sandboxOwner("u1"), addr2), b.Ledger.EndByDel(delOf("u1")))
	b.Ledger.NoteEnded(delOf("u1").Attachment)
	must(t, b.Ledger.Put(entryOf("u2", "10.0.0.2")), b.Ledger.EndByDel(delOf("u1")))
	for _, step := range []struct {
		gc     agentapi.GCRequest
		isKept bool
	}{
		{agentapi.GCRequest{Network: "lan"}, true},
		{agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{agentapi.Attachment(delOf("u2").Attachment)}}, true},
		{agentapi.GCRequest{Network: "net"}, false},
	} {
		kept, err := b.BeginGC(t.Context(), step.gc)
		isUsed := b.IsStillUsed(t.Context(), delOf("u1"), s.readRecord(addr2))
		if err != nil || slices.Contains(kept, sandboxOwner("u1").Attachment()) != step.isKept || isUsed != step.isKept {
			t.Errorf("%+v keeps %v, %v; the DEL keeps it: %t", step.gc, kept, err, isUsed)
		}
	}
	s.hasOtherSandbox = true
	if h := s.readRecord(addr2); b.IsStillUsed(t.Context(), delOf("u1"), h) || !b.IsStillUsed(t.Context(), delOf("earlier"), h) {
		t.Error("another sandbox of the pod must count exactly if the record does not name that of the DEL")
	}
}

func TestUnreadableLedgerFailsEachRequest(t *testing.T) {
	b := &Recorder{Load: func() error { return os.ErrPermission }}
	errAdd := b.BeginAdd(agentapi.AddRequest{})
	_, errGC := b.BeginGC(t.Context(), agentapi.GCRequest{})
	for verb, err := range map[string]error{"ADD": errAdd, "GC": errGC} {
		if !errors.Is(err, os.ErrPermission) {
			t.Errorf("%s: %v", verb, err)
		}
	}
}

func TestAnsweredProbeEndsTheEntry(t *testing.T) {
	for want, probe := range map[string]*agentapi.ProbeReport{"u1": {}, "": {Found: []agentapi.OtherMachine{{Addr: addr2}}}} {
		s := newSpace(t)
		must(t, s.add(sandboxOwner("u1"), addr2))
		r := agentapi.AddRequest{Attachment: agentapi.Attachment(delOf("u1").Attachment), Probe: probe}
		must(t, s.Recorder.BeginAdd(r))
		s.wantHolders(addr2, "u1", want)
	}
}

// Otherwise the node would record the other machine's IP for the VM, whose every start would then fail at the probe.
func TestAnsweredIPIsNoGuestIP(t *testing.T) {
	s := newSpace(t)
	e := with(entryOf("u1", "10.0.0.2"), func(e *ledger.Entry) { e.VM, e.Role = "db", ledger.OnSecondaryNetwork })
	must(t, s.Recorder.Load(), s.Recorder.Ledger.Put(e))
	probe := &agentapi.ProbeReport{Found: []agentapi.OtherMachine{{Addr: addr2}}}
	must(t, s.Recorder.BeginAdd(agentapi.AddRequest{Attachment: agentapi.Attachment(e.Attachment()), Probe: probe}))
	if left := s.Recorder.Ledger.ListWithGuestIPs(e.Space); len(left) > 0 {
		t.Errorf("got %+v", left)
	}
}

func TestUnrelatedEntriesKeepNoRecord(t *testing.T) {
	s := newSpace(t)
	l := s.Recorder.Ledger
	must(t, l.Put(entryOf("u1", "10.0.0.2")), l.Put(entryOf("u2", "10.0.0.3")), l.Put(with(entryOf("u3", "10.0.0.2"), inBlue)))
	if s.Recorder.IsStillUsed(t.Context(), delOf("partner"), heldBy("u1", "10.0.0.2")) {
		t.Error("the DEL would leave the record")
	}
}

func TestOnlyAnotherSandboxOfThePodMakesAnAddLate(t *testing.T) {
	b := newSpace(t).Recorder
	b.IsCurrent = func(context.Context, ledger.Entry) bool { return true }
	e := entryOf("u1", "10.0.0.2")
	guess := with(e, func(e *ledger.Entry) { e.Network, e.IsGuess = "guessed", true })
	unnamed := with(e, func(e *ledger.Entry) { e.ContainerID = "" })
	must(t, b.checkNotLate(t.Context(), e, guess, unnamed, entryOf("u2", "10.0.0.2")))
}

func TestWiringWithoutAMasterHasTheDefaultLink(t *testing.T) {
	for usesDefault, want := range map[bool]ledger.Wiring{true: {Link: "lo", LinkIndex: 1}, false: {}} {
		if got := findWiring(agentapi.AddRequest{UsesDefaultLink: usesDefault}, func() string { return "lo" }); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

// The node's report takes them from the entry, and the counts of a pool from the report.
func TestEntryHasTheRoutersOfItsAdd(t *testing.T) {
	s := newSpace(t)
	r := requestOf(sandboxOwner("u1"))
	r.Routers = []netip.Addr{netip.MustParseAddr("10.0.0.1")}
	must(t, s.serve(r))
	if found := s.Recorder.Ledger.Select(func(e ledger.Entry) bool { return slices.Equal(e.Routers, r.Routers) }); len(found) != 1 {
		t.Errorf("got %+v", found)
	}
}
