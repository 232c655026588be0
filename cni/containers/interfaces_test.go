// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// unreadableNetns returns a namespace that nobody can enter, because its file is an ordinary one.
func unreadableNetns(t *testing.T) openNetns {
	f, err := os.Create(filepath.Join(t.TempDir(), "netns"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return openNetns{f, "network namespace of a test"}
}

// A namespace that was not read may have any address, so the caller must learn of it (INV-2).
func TestUnreadNamespaceIsReported(t *testing.T) {
	var withoutHost hostScan
	if withoutHost.readInterfaces(1); withoutHost.evidence.Unread == nil {
		t.Error("the host's namespace is missing, and that is not reported")
	}
	l := hostScan{namespaces: map[uint64]openNetns{1: unreadableNetns(t)}}
	if l.readInterfaces(1); l.evidence.Unread == nil || l.summarizeErrors() == nil {
		t.Errorf("a namespace cannot be entered: %v and %v", l.evidence.Unread, l.summarizeErrors())
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Look(ctx, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("a scan that has ended early: %v", err)
	}
}

// The addresses of a namespace whose link cannot be checked may be in use on the host's networks (INV-1).
func TestUncheckedLinkCountsAsConnected(t *testing.T) {
	const host, linked, alone = 1, 2, 3
	l := hostScan{namespaces: map[uint64]openNetns{host: unreadableNetns(t), linked: unreadableNetns(t), alone: unreadableNetns(t)}}
	got := l.findConnected(host, map[uint64]map[int32]bool{host: {7: true}, linked: {7: true}, alone: {}})
	if !slices.Equal(got, []uint64{host, linked}) {
		t.Errorf("connected: %v", got)
	}
}

// A file in place of a namespace must not pass for it: its inode would name the wrong owner, or hide a container.
func TestOrdinaryFileIsNoNamespace(t *testing.T) {
	path := unreadableNetns(t).file.Name()
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{path, path + ".missing"} {
		if inode, err := NamespaceAt(path); err == nil {
			t.Errorf("%s is namespace %d", path, inode)
		}
	}
	l := hostScan{namespaces: map[uint64]openNetns{}}
	if err := l.openNamespace(path, st.Ino+1, netnsMount{}); !errors.Is(err, errHiddenByMount) {
		t.Errorf("another inode than the mount's: %v", err)
	}
	if err := l.openNamespace(path, anyInode, netnsMount{}); err == nil || len(l.namespaces) > 0 {
		t.Errorf("got %v, and the namespaces %v", err, l.namespaces)
	}
}

func TestResidentsAreOnlyTheContainersAskedFor(t *testing.T) {
	l := hostScan{ids: newIDSet([]string{"c1"}), residents: map[uint64][]string{}}
	for _, id := range []string{"c1", "other", "c1"} {
		l.noteResident(2, id)
	}
	if got := l.residents[2]; !slices.Equal(got, []string{"c1"}) {
		t.Errorf("got %v", got)
	}
}
