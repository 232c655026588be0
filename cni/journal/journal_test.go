// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

var (
	addr  = netip.MustParseAddr("10.0.0.7")
	epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
)

type failer interface {
	Helper()
	Fatal(...any)
}

func must(t failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// numbered returns an allocation at n seconds after the epoch.
func numbered(n int) Entry {
	return Entry{Time: epoch.Add(time.Duration(n) * time.Second), Event: Allocated, Addr: addr, Holder: Holder{ContainerID: fmt.Sprint(n)}}
}

func read(t failer, j Journal) Extract {
	t.Helper()
	x, err := j.Read([]netip.Addr{addr})
	must(t, err)
	return x
}

func (x Extract) has(e Entry) bool {
	return slices.ContainsFunc(x.Entries, func(other Entry) bool { return other.ContainerID == e.ContainerID })
}

// admits reports whether the extract says that it may lack an entry of this time.
func (x Extract) admits(at time.Time) bool {
	isInGap := slices.ContainsFunc(x.Gaps, func(p Period) bool { return !at.Before(p.From) && !at.After(p.Until) })
	return isInGap || x.Begins.IsZero() || at.Before(x.Begins)
}

func sizeOf(t failer, dir string) (size int64) {
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, f := range files {
		info, err := f.Info()
		must(t, err)
		size += info.Size()
	}
	return size
}

// Whatever happens to the files, the journal stays within its size, and it has each entry or admits the loss.
func TestNoLossIsSilent(t *testing.T) {
	root := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp(root, "")
		must(t, err)
		j := Journal{Dir: dir + "/history", SpareMarker: dir + "/marker", fileSize: 300}
		actions := rapid.SliceOfN(rapid.SampledFrom([]string{"append", "append", "append", "append", "tear", "unwritable"}), 1, 60).Draw(t, "actions")
		for n, action := range actions {
			switch action {
			case "append":
				must(t, j.Append(numbered(n)))
				if !read(t, j).has(numbered(n)) {
					t.Fatalf("entry %d cannot be read back", n)
				}
			case "tear":
				must(t, j.Append(numbered(n)))
				files, err := filepath.Glob(j.Dir + "/changes-*")
				must(t, err)
				info, err := os.Stat(slices.Max(files))
				must(t, err)
				must(t, os.Truncate(slices.Max(files), info.Size()-rapid.Int64Range(1, 60).Draw(t, "cut")))
			case "unwritable":
				broken := j
				broken.Dir = os.DevNull + "/history"
				if broken.Append(numbered(n)) == nil {
					t.Fatal("no error")
				}
			}
		}
		x := read(t, j)
		for n := range actions {
			if e := numbered(n); !x.has(e) && !x.admits(e.Time) {
				t.Fatalf("entry %d is lost in silence: %+v", n, x)
			}
		}
		const longestWrite = 250
		if !x.Begins.IsZero() && sizeOf(t, j.Dir) > int64(changes.files)*(j.fileSize+longestWrite) {
			t.Fatalf("the journal has %d bytes", sizeOf(t, j.Dir))
		}
	})
}

// Writers share nothing but the files, so goroutines behave as processes do.
func TestConcurrentWritersLoseNothingInRotations(t *testing.T) {
	const writers, each = 40, 25
	j := Journal{Dir: t.TempDir() + "/history", fileSize: 16 << 10}
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for i := range each {
				if err := j.Append(numbered(w*each + i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	files, err := os.ReadDir(j.Dir)
	must(t, err)
	if x := read(t, j); len(x.Entries) != writers*each || len(x.Gaps) > 0 || len(files) < 3 {
		t.Errorf("%d entries in %d files, gaps %v; want %d in several files", len(x.Entries), len(files), x.Gaps, writers*each)
	}
}

func TestDeletedFileIsAGap(t *testing.T) {
	j := Journal{Dir: t.TempDir(), fileSize: 1}
	for n := range 3 {
		must(t, j.Append(numbered(n)))
	}
	must(t, os.Remove(filepath.Join(j.Dir, changes.fileName(2))))
	if x := read(t, j); len(x.Entries) != 2 || !x.admits(numbered(1).Time) {
		t.Errorf("%+v", x)
	}
}

func TestRefusalsPushOutNoAllocation(t *testing.T) {
	j := Journal{Dir: t.TempDir(), fileSize: 1000}
	must(t, j.Append(numbered(1)))
	var log bytes.Buffer
	r := NewRecorder(j, slog.New(slog.NewTextHandler(&log, nil)))
	for range 200 {
		r.Refused(t.Context(), "node-a", agentapi.AddRequest{Pod: agentapi.Pod{Name: "web"}}, errors.New(strings.Repeat("full ", 1000)))
	}
	if !read(t, j).has(numbered(1)) || sizeOf(t, j.Dir) > 5000 {
		t.Errorf("the journal has %d bytes: %+v", sizeOf(t, j.Dir), read(t, j))
	}
	if n := strings.Count(log.String(), `msg="IP refused" pod=web why=ADD`); n != 200 {
		t.Errorf("%d log lines, want 200", n)
	}
}

func TestRefusalIsStoredWithItsCause(t *testing.T) {
	full := problem.Cause{Code: problem.PoolFull, Subjects: []string{"lan"}, Full: []problem.FullPart{{Pool: "lan", Range: "web", Usable: 5}}}
	for _, c := range []struct{ given, stored problem.Cause }{
		{full, full},
		{problem.Cause{Code: problem.NoEligiblePool, Subjects: []string{strings.Repeat("x", maxText)}}, problem.Cause{Code: problem.NoEligiblePool}},
	} {
		j := Journal{Dir: t.TempDir()}
		NewRecorder(j, slog.New(slog.DiscardHandler)).Refused(t.Context(), "node-a", agentapi.AddRequest{}, problem.WithCause(errors.New("no"), c.given))
		health, err := j.ReadHealth(time.Time{})
		if err != nil || len(health.Refusals) != 1 || !reflect.DeepEqual(health.Refusals[0].Refusal, c.stored) {
			t.Errorf("got %+v, %v; want %+v", health, err, c.stored)
		}
	}
}

func TestLogNamesOnlyAnOwnerThatIsNoPodOrContainer(t *testing.T) {
	for _, c := range []struct {
		slot    block.Slot
		isNamed bool
	}{
		{block.Slot{Active: block.Owner{Pod: "web"}}, false},
		{block.Slot{Active: block.Owner{ContainerID: "3f9c"}}, false},
		{block.Slot{Type: block.VM, Active: block.Owner{VM: "db", Pod: "launcher", ContainerID: "3f9c"}}, true},
		{block.Slot{Type: block.Foreign, Active: block.Owner{ContainerID: "3f9c"}}, true},
		{block.Slot{Type: block.VXLANTunnel}, true},
	} {
		var log bytes.Buffer
		c.slot.State, c.slot.Handle = block.Allocated, "h"
		NewRecorder(Journal{Dir: t.TempDir()}, slog.New(slog.NewTextHandler(&log, nil))).Changed(t.Context(), ipam.Change{Addr: addr, After: c.slot})
		if strings.Contains(log.String(), " owner=") != c.isNamed {
			t.Errorf("%+v: got %s", c.slot, &log)
		}
	}
}

// Nobody empties the queue here, as if the disk hung.
func TestHangingDiskBlocksNoRequest(t *testing.T) {
	j := Journal{Dir: t.TempDir()}
	r := NewQueuedRecorder(j, slog.New(slog.DiscardHandler))
	for range queueLength + 5 {
		r.Changed(t.Context(), ipam.Change{Addr: addr, After: block.Slot{State: block.Allocated, Handle: "h"}})
	}
	stop := make(chan struct{})
	close(stop)
	r.Run(stop)
	if x := read(t, j); len(x.Entries) != queueLength || len(x.Gaps) != 1 {
		t.Errorf("%d entries, gaps %v; want %d and one gap", len(x.Entries), x.Gaps, queueLength)
	}
}

func TestDescribeChange(t *testing.T) {
	slot := func(kind block.Type, container string) block.Slot {
		o := block.Owner{Namespace: "shop", Pod: "web", ContainerID: container, Node: "a", Keeper: "StatefulSet.apps/web", VM: "db", VMUID: "u"}
		if container == "" {
			o.Node = ""
		}
		return block.Slot{State: block.Allocated, Type: kind, Handle: "h", Active: o}
	}
	migrating := slot(block.VM, "c1")
	migrating.Alternate = slot(block.VM, "c2").Active
	for _, tt := range []struct {
		before, after block.Slot
		event         Event
		container     string
	}{
		{block.Slot{}, slot(block.Workload, "c1"), Allocated, "c1"},
		{slot(block.Workload, "c1"), block.Slot{State: block.Cooling}, Released, "c1"},
		{slot(block.Workload, "c1"), slot(block.Workload, "c2"), Reassigned, "c2"},
		{slot(block.Workload, "c1"), slot(block.Sticky, "c1"), "", ""},
		{slot(block.Sticky, "c1"), slot(block.Sticky, ""), Retained, ""},
		{slot(block.Sticky, ""), slot(block.Sticky, "c2"), Reassigned, "c2"},
		{slot(block.VM, "c1"), migrating, Shared, "c2"},
		{migrating, slot(block.VM, "c2"), Reassigned, "c2"},
		{migrating, slot(block.VM, "c1"), "", ""},
	} {
		if e, _ := describeChange(ipam.Change{Before: tt.before, After: tt.after}); e.Event != tt.event || e.ContainerID != tt.container {
			t.Errorf("got %q of %q, want %q of %q", e.Event, e.ContainerID, tt.event, tt.container)
		}
	}
}

// Whatever a file contains, the next entry can be read.
func FuzzRead(f *testing.F) {
	for _, seed := range []string{
		"", "\n\n", "null\n", "\x00\x00\x00", `{"time":"2020-01-01T00:00:00Z","event":"allocated","addr":"10.0.0.7"}` + "\n" + `{"time":"20`,
		`{"time":"2020-01-01T00:00:00Z","event":"gap"}`, `{"time":"2020-01-01T00:00:00Z","event":"new","addr":"x"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		j := Journal{Dir: t.TempDir()}
		must(t, os.WriteFile(filepath.Join(j.Dir, changes.fileName(1)), text, 0o600))
		must(t, j.Append(numbered(1)))
		x := read(t, j)
		if len(x.Entries) == 0 || x.Entries[len(x.Entries)-1].ContainerID != "1" {
			t.Fatalf("the new entry is lost: %+v", x)
		}
		if slices.ContainsFunc(x.Entries, func(e Entry) bool { return e.Addr != addr || e.Time.IsZero() }) {
			t.Fatalf("an entry is incomplete or of another address: %+v", x)
		}
	})
}

func TestOnlyALaterADDOnItsNetworkSupersedesARefusal(t *testing.T) {
	j := Journal{Dir: t.TempDir()}
	for i, e := range []Entry{
		{Event: Refused, Holder: Holder{Network: "old"}},
		{Event: Gap, Since: epoch},
		{Event: Allocated, Why: ByADD, Holder: Holder{Network: "broken"}},
		{Event: Refused, Holder: Holder{Network: "broken"}},
		{Event: Refused, Holder: Holder{Network: "repaired"}},
		{Event: Allocated, Why: ByADD, Holder: Holder{Network: "repaired"}},
		{Event: Released, Why: ByADD, Holder: Holder{Network: "broken"}},
		{Event: Allocated, Why: ByRecovery, Holder: Holder{Network: "broken"}},
	} {
		e.Time = epoch.Add(time.Duration(i) * time.Second)
		must(t, j.Append(e))
	}
	h, err := j.ReadHealth(epoch.Add(2 * time.Second))
	if err != nil || len(h.Refusals) != 1 || h.Refusals[0].Network != "broken" || len(h.Gaps) > 0 {
		t.Errorf("got %+v, error %v", h, err)
	}
}
