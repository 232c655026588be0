// SPDX-License-Identifier: Apache-2.0

package onnode

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/node/ledger"
)

func TestX15RollbackRestoresAMissingNetwork(t *testing.T) {
	m := newModel(t.Context(), t, t.TempDir())
	m.Did = func(string) error {
		if !exists(m.path("net.conflist")) && !m.allodServes() {
			t.Error("the node has no network configuration")
		}
		return nil
	}
	_, err := m.Run(t.Context(), Task{Action: Move})
	m.must(errors.Join(err, os.Remove(m.path("net.conflist"))))
	r, err := m.Run(t.Context(), Task{Action: Back})
	if m.must(err); r.State != migrations.Waiting {
		t.Errorf("%+v", r)
	}
}

// The pod of a killed command can start after another command has turned the move.
func TestALateTaskChangesNothing(t *testing.T) {
	m := newModel(t.Context(), t, t.TempDir())
	turned := errors.New("turned")
	m.Expect = func(context.Context, string, migration.Direction) error { return turned }
	m.Did = func(text string) error { return errors.New(text) }
	if _, err := m.Run(t.Context(), Task{Action: Move}); !errors.Is(err, turned) {
		t.Errorf("got %v", err)
	}
}

func TestReportFitsATerminationMessage(t *testing.T) {
	r := Report{State: migrations.Waiting, Error: strings.Repeat("ä", 3000), Differences: []migrations.Difference{{What: "first", Conflict: true}}}
	for range 70_000 {
		r.Differences = append(r.Differences, migrations.Difference{Addr: subnet.Addr(), What: strings.Repeat("x", 80)})
	}
	var got Report
	if text := r.Text(); len(text) > maxReport || json.Unmarshal(text, &got) != nil {
		t.Fatalf("%d bytes: %s", len(text), text)
	}
	if got.State != r.State || !got.Differences[0].Conflict || len(got.Differences)+got.Omitted != len(r.Differences) {
		t.Errorf("%+v", got)
	}
}

func TestOnHost(t *testing.T) {
	task := Task{Mounts: map[string]string{"/etc/cni/net.d": "/k3s/net.d", "/etc/cni/net.d/allod.d": "/secrets", "/run/containerd": "/run/k0s"}}
	for path, want := range map[string]string{
		"/etc/cni/net.d": "/k3s/net.d", "/etc/cni/net.d/allod.d/kubeconfig": "/secrets/kubeconfig", "/run/containerd2/sock": "/run/containerd2/sock", "": "",
	} {
		if got := task.hostPath(path); got != want {
			t.Errorf("%q is %q, want %q", path, got, want)
		}
	}
}

// No DEL ends an entry once host-local serves the network, so its address would leak in the next migration (INV-3).
func TestRollbackEndsTheEntriesOfItsNetwork(t *testing.T) {
	m := newModel(t.Context(), t, t.TempDir())
	m.Did = func(string) error { return nil }
	moved, errMove := m.Run(t.Context(), Task{Action: Move})
	bootID, err := ledger.ReadBootID(m.Lock.Path)
	m.must(errors.Join(errMove, err))
	l := ledger.New(m.Lock.Path, t.TempDir(), bootID, slog.Default())
	for network, addr := range map[string]string{moved.Network: "10.0.0.2", "lan": "10.1.0.2"} {
		m.must(l.Put(ledger.Entry{Key: ledger.Key{Network: network}, Addresses: []ledger.Address{{Addr: netip.MustParseAddr(addr)}}}))
	}
	_, err = m.Run(t.Context(), Task{Action: Back})
	m.must(errors.Join(err, l.Load()))
	if left := l.Select(func(ledger.Entry) bool { return true }); len(left) != 1 || left[0].Network != "lan" {
		t.Errorf("the ledger has %+v", left)
	}
}

// The agent makes entries from the records of a migration. If a DEL goes to host-local, it would record the address again (INV-3).
func TestReleaseEndsTheEntryOfItsRecord(t *testing.T) {
	m := newModel(t.Context(), t, t.TempDir())
	m.Did = func(string) error { return nil }
	m.add(nil)
	m.add(nil)
	m.listed["pod-1"], m.listed["pod-2"] = true, true
	_, errMove := m.Run(t.Context(), Task{Action: Move})
	held, errHeld := m.Allocations(t.Context())
	bootID, err := ledger.ReadBootID(m.Lock.Path)
	m.must(errors.Join(errMove, errHeld, err))
	l := ledger.New(m.Lock.Path, t.TempDir(), bootID, slog.Default())
	for _, h := range held {
		e := ledger.EntryOf("", h.Active)
		e.Addresses = []ledger.Address{{Addr: h.Addr, BlockUID: h.BlockUID, Seq: h.Seq}}
		m.must(l.Put(e))
	}
	m.must(os.Remove(m.path("pods", m.pods["pod-1"].String())))
	delete(m.pods, "pod-1")

	_, err = m.Run(t.Context(), Task{Action: Clean})
	m.must(errors.Join(err, l.Load()))
	if left := l.Select(func(ledger.Entry) bool { return true }); len(m.records()) != 1 || len(left) != 1 || left[0].ContainerID != "pod-2" {
		t.Errorf("the records are %v, and the ledger has %+v", m.records(), left)
	}
}

func TestConfDirInMemoryIsAnObstacleUntilTheMigrationBegins(t *testing.T) {
	m := newModel(t.Context(), t, t.TempDir())
	m.memoryDir, m.Did = m.ConfDir, func(string) error { return nil }
	expect := func(action Action, state migrations.State, obstacles int) {
		t.Helper()
		r, err := m.Run(t.Context(), Task{Action: action})
		if m.must(err); r.State != state || len(r.Obstacles) != obstacles {
			t.Errorf("%s: got %+v, want %s with %d obstacles", action, r, state, obstacles)
		}
	}
	expect(Look, migrations.Waiting, 1)
	expect(Move, migrations.Moved, 0) // An older version has migrated the node, which then reboots.
	m.must(errors.Join(os.Remove(m.path("net-moved.conflist")), os.Remove(m.path("net.conflist"+copySuffix))))
	expect(Look, migrations.Closed, 0)
	expect(Move, migrations.Moved, 0)
}
