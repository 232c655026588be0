// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"errors"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
)

func TestGuestIPIsKeptFromAllButItsVM(t *testing.T) {
	l, old := New(filepath.Join(t.TempDir(), "lock"), t.TempDir(), "1", slog.New(slog.DiscardHandler)), netip.MustParseAddr("10.1.0.5")
	launcher := Entry{Key: Key{ContainerID: "c1"}, Namespace: "shop", VM: "db", Addresses: []Address{{Addr: old.Next()}}, GuestIPs: []GuestIP{{Addr: old}}}
	isAny := func(Entry) bool { return true }
	if err := errors.Join(l.Put(launcher), l.Load()); err != nil || l.HasHolder(old, isAny) {
		t.Fatalf("the launcher itself has the guest IP, or: %v", err)
	}
	for _, other := range []Entry{{Namespace: "shop"}, {Namespace: "lab", VM: "db"}, {Namespace: "shop", VM: "db"}} {
		isItsVM := other.Namespace == "shop" && other.VM == "db"
		if taken, err := l.ListTaken(other, netip.PrefixFrom(old, 32)), l.CheckFree(other, old); (err == nil) != isItsVM || (taken == nil) != isItsVM {
			t.Errorf("%+v: %v, %v", other, taken, err)
		}
	}
	if err := errors.Join(l.End(isAny), l.CheckFree(Entry{}, old)); err != nil {
		t.Error(err)
	}
}

func TestGuestIPOutlastsARebootUntilItEnds(t *testing.T) {
	state, addr := t.TempDir(), netip.MustParseAddr("10.1.0.5")
	boot := func() *Ledger {
		l := New(filepath.Join(t.TempDir(), "lock"), state, "1", slog.New(slog.DiscardHandler))
		if err := l.Load(); err != nil {
			t.Fatal(err)
		}
		return l
	}
	launcher := Entry{Key: Key{ContainerID: "c1", IfName: "pod1"}, VM: "db", Addresses: []Address{{Addr: addr}}}
	l := boot()
	if err := errors.Join(l.Put(launcher), l.Load()); err != nil || len(l.ListWithGuestIPs("")) > 0 {
		t.Fatalf("the address of a running launcher is a guest IP, or: %v", err)
	}
	l = boot()
	if got := l.ListWithGuestIPs(""); len(got) != 1 || got[0].GuestIPs[0].Addr != addr {
		t.Fatalf("after a reboot: %+v", got)
	}
	if err := l.EndGuestIPs(launcher.Key); err != nil || len(boot().ListWithGuestIPs("")) > 0 {
		t.Errorf("the guest IP has come back, or: %v", err)
	}
}

func TestGuestIPCountsOnlyInItsSpace(t *testing.T) {
	l, e := load(t, t.TempDir(), "1"), entry("a", "a1", 1)
	e.VM, e.GuestIPs = "db", []GuestIP{{Addr: ip(2), Space: "blue"}}
	guestIPs := []GuestIP{{Addr: ip(1), Space: "blue"}, {Addr: ip(2), Space: "red"}, {Addr: ip(3)}}
	must(t, errors.Join(l.Put(e), l.AddGuestIPs(e.Key, guestIPs), l.AddGuestIPs(Key{ContainerID: "ended"}, guestIPs)))
	for space, want := range map[string][]netip.Addr{"": {ip(1), ip(3)}, "blue": {ip(1), ip(2)}, "red": {ip(2)}} {
		got := l.ListTaken(Entry{Key: Key{Space: space}}, netip.PrefixFrom(ip(0), 24))
		if slices.SortFunc(got, netip.Addr.Compare); !slices.Equal(got, want) {
			t.Errorf("in the space %q: got %v, want %v", space, got, want)
		}
	}
}

func TestWhichEndedEntriesLeaveAGuestIP(t *testing.T) {
	for _, tt := range []struct {
		vm, ifName, link string
		isGuess          bool
		want             int
	}{{"db", "pod1", "", false, 1}, {"db", "eth0", "br0", false, 1}, {"db", "eth0", "", false, 0}, {"db", "pod1", "", true, 0}, {"", "net1", "", false, 0}} {
		l, e := load(t, t.TempDir(), "1"), entry("a", "a1", 1)
		e.VM, e.IfName, e.Wiring.Link, e.IsGuess = tt.vm, tt.ifName, tt.link, tt.isGuess
		must(t, errors.Join(l.Put(e), l.End(isAny)))
		if got := l.ListWithGuestIPs(""); len(got) != tt.want {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

// The pod's next sandbox shows that no guest has run in the earlier one. A late ADD shows nothing.
func TestNextSandboxOfALauncherEndsTheGuestIPsOfTheLast(t *testing.T) {
	for name, tt := range map[string]struct {
		pod                         string
		hadDel, isLate, wantGuestIP bool
	}{
		"after a DEL":    {pod: "a", hadDel: true},
		"without a DEL":  {pod: "a"},
		"a late ADD":     {pod: "a", hadDel: true, isLate: true, wantGuestIP: true},
		"of another pod": {pod: "b", hadDel: true, wantGuestIP: true},
	} {
		dir := t.TempDir()
		l, failed, next := load(t, dir, "1"), entry("a", "a1", 1), entry(tt.pod, "a2", 2)
		failed.VM, failed.IfName, next.VM, next.IfName = "db", "pod1", "db", "pod1"
		must(t, l.Put(failed))
		if tt.hadDel {
			must(t, l.EndForGood(isAny))
		}
		if tt.isLate {
			l.NoteEnded(next.Attachment())
		}
		must(t, l.Put(next))
		isOfFailed := func(e Entry) bool { return e.Key == failed.Key && e.IsParted }
		if got := slices.ContainsFunc(l.ListWithGuestIPs(""), isOfFailed); got != tt.wantGuestIP {
			t.Errorf("%s: got %t", name, got)
		}
		if got := slices.ContainsFunc(load(t, dir, "2").ListWithGuestIPs(""), isOfFailed); got != tt.wantGuestIP {
			t.Errorf("%s, after a reboot: got %t", name, got)
		}
	}
}
