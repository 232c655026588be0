// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"errors"
	"flag"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

func ip(last byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, last}) }

func entry(pod, sandbox string, lastBytes ...byte) Entry {
	e := EntryOf("", block.Owner{Network: "net", ContainerID: sandbox, IfName: "eth0", Namespace: "shop", Pod: pod, PodUID: pod})
	for _, last := range lastBytes {
		e.Addresses = append(e.Addresses, Address{Addr: ip(last), BlockUID: "b", Seq: 1<<63 + 1})
	}
	return e
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// load returns the ledger as a new process finds it.
func load(t rapid.TB, dir, boot string) *Ledger {
	t.Helper()
	l := New(filepath.Join(dir, "lock"), dir, boot, slog.New(slog.DiscardHandler))
	must(t, l.Load())
	return l
}

func isAny(Entry) bool { return true }

func wantEntries(t rapid.TB, l *Ledger, want ...Entry) {
	t.Helper()
	got := l.Select(isAny)
	isAbsent := func(w Entry) bool {
		return !slices.ContainsFunc(got, func(e Entry) bool { return reflect.DeepEqual(e, w) })
	}
	if len(got) != len(want) || slices.ContainsFunc(want, isAbsent) {
		t.Fatalf("the ledger has %+v, want %+v", got, want)
	}
}

func TestWhoMayHaveTheAddressOfAnEntry(t *testing.T) {
	launchers := func(old, next *Entry) { old.VMIUID, next.VMIUID = "vmi", "vmi" }
	onNet1 := func(_, next *Entry) { next.IfName = "net1" }
	for name, tt := range map[string]struct {
		next                 Entry
		change               func(old, next *Entry)
		excludes, isReplaced bool
	}{
		"a repeated ADD":                    {next: entry("a", "a1", 1)},
		"another pod":                       {next: entry("b", "b1", 1), excludes: true},
		"a tunnel or a device":              {excludes: true},
		"another pod in another space":      {next: entry("b", "b1", 1), change: func(_, e *Entry) { e.Space = "blue" }},
		"another interface":                 {next: entry("a", "a1", 1), change: onNet1, excludes: true},
		"another network":                   {next: entry("a", "a1", 1), change: func(e, _ *Entry) { e.Network = "lan" }, excludes: true},
		"the network was renamed":           {next: entry("a", "a2", 2), change: func(e, _ *Entry) { e.Network = "lan" }, isReplaced: true},
		"the network was a guess":           {next: entry("a", "a1", 2), change: func(e, _ *Entry) { e.Network, e.IsGuess = "lan", true }, isReplaced: true},
		"the next sandbox":                  {next: entry("a", "a2", 2), isReplaced: true},
		"the next sandbox in another space": {next: entry("a", "a2", 1), change: func(_, e *Entry) { e.Space = "blue" }},
		"its other interface":               {next: entry("a", "a2", 2), change: onNet1},
		"its other interface takes over":    {next: entry("a", "a2", 1), change: onNet1, isReplaced: true},
		"two pods without a UID":            {next: entry("", "b1", 1), change: func(e, _ *Entry) { e.PodUID = "" }, excludes: true},
		"the other launcher":                {next: entry("b", "b1", 1), change: launchers},
		"a launcher of the next instance":   {next: entry("b", "b1", 1), change: func(a, b *Entry) { a.VMIUID, b.VMIUID = "1", "2" }, excludes: true},
		"a launcher in another namespace":   {next: entry("b", "b1", 1), change: func(a, b *Entry) { launchers(a, b); b.Namespace = "x" }, excludes: true},
		"a launcher's other interface":      {next: entry("a", "a1", 1), change: func(a, b *Entry) { launchers(a, b); onNet1(a, b) }, excludes: true},
	} {
		old := entry("a", "a1", 1)
		if tt.change != nil {
			tt.change(&old, &tt.next)
		}
		if old.Excludes(tt.next) != tt.excludes || old.IsReplacedBy(tt.next) != tt.isReplaced {
			t.Errorf("%s: excluded: %t, replaces: %t", name, old.Excludes(tt.next), old.IsReplacedBy(tt.next))
		}
	}
}

// The oracle is a map of ordinary pods, which shares no rule with the ledger (INV-1).
func TestLedgerAgreesWithAMap(t *testing.T) {
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" {
		must(t, seed.Set("1"))
	}
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		must(t, os.RemoveAll(dir))
		boot, oracle, hasEnded := "1", map[Key]Entry{}, map[string]bool{}
		l, other := load(t, dir, boot), load(t, dir, boot)
		draw := func(t *rapid.T) Entry {
			pick := func(from ...string) string { return rapid.SampledFrom(from).Draw(t, "name") }
			pod := pick("a", "b", "c")
			e := entry(pod, pod+pick("1", "2"), rapid.SliceOfNDistinct(rapid.ByteRange(1, 5), 1, 2, rapid.ID).Draw(t, "addresses")...)
			e.Space, e.IfName = pick("", "blue"), pick("eth0", "../net1")
			return e
		}
		overlap := func(a, b Entry) bool {
			return a.Space == b.Space && slices.ContainsFunc(a.Addresses, func(x Address) bool { return slices.Contains(b.Addresses, x) })
		}
		exists := func(is func(Entry) bool) bool { return slices.ContainsFunc(slices.Collect(maps.Values(oracle)), is) }
		isTaken := func(e Entry) bool {
			return exists(func(old Entry) bool {
				return overlap(old, e) && (old.Pod != e.Pod || (old.ContainerID == e.ContainerID && old.IfName != e.IfName))
			})
		}
		t.Repeat(map[string]func(*rapid.T){
			"ADD": func(t *rapid.T) {
				e := draw(t)
				err := l.Put(e)
				if isTaken(e) {
					if !errors.Is(err, ErrTaken) {
						t.Fatalf("got %v, want ErrTaken", err)
					}
					return
				}
				isReplaced := func(old Entry) bool {
					return old.Key != e.Key && (overlap(old, e) || (old.Space == e.Space && old.Pod == e.Pod && old.IfName == e.IfName))
				}
				if hasEnded[e.ContainerID+e.IfName] && exists(func(old Entry) bool { return isReplaced(old) && !hasEnded[old.ContainerID+old.IfName] }) {
					if !errors.Is(err, ErrLate) {
						t.Fatalf("got %v, want ErrLate", err)
					}
					return
				}
				must(t, err)
				for k, old := range oracle {
					if isReplaced(old) {
						delete(oracle, k)
						hasEnded[old.ContainerID+old.IfName] = true
					}
				}
				oracle[e.Key] = e
			},
			"missing entry": func(t *rapid.T) {
				e := draw(t)
				must(t, l.PutMissing(e))
				if !exists(func(old Entry) bool { return old.Key == e.Key || overlap(old, e) }) {
					oracle[e.Key] = e
				}
			},
			"DEL": func(t *rapid.T) {
				k := draw(t).Key
				must(t, l.End(func(e Entry) bool { return e.Key == k }))
				delete(oracle, k)
			},
			"listed": func(t *rapid.T) {
				listed := draw(t).ContainerID
				must(t, l.MarkListed(func(id string) bool { return id == listed }))
				for k, e := range oracle {
					e.WasListed = e.WasListed || k.ContainerID == listed
					oracle[k] = e
				}
			},
			"another process": func(t *rapid.T) {
				if rapid.IntRange(0, 5).Draw(t, "reboot") == 3 {
					boot += "1"
					l, other = load(t, dir, boot), load(t, dir, boot)
					clear(oracle)
				}
				l, other = other, l
				must(t, l.Load())
			},
			"": func(t *rapid.T) {
				wantEntries(t, l, slices.Collect(maps.Values(oracle))...)
				e, cidr := draw(t), netip.PrefixFrom(ip(0), 30)
				for _, a := range entry("", "", 1, 2, 3, 4, 5).Addresses {
					e.Addresses = []Address{a}
					isHeld := exists(func(old Entry) bool { return slices.Contains(old.Addresses, a) })
					if l.HasHolder(a.Addr, isAny) != isHeld || errors.Is(l.CheckFree(e, a.Addr), ErrTaken) != isTaken(e) ||
						slices.Contains(l.ListTaken(e, cidr), a.Addr) != (isTaken(e) && cidr.Contains(a.Addr)) {
						t.Fatalf("%s: want held: %t, taken: %t", a.Addr, isHeld, isTaken(e))
					}
				}
			},
		})
	})
}

func TestSecondFamilyJoinsUnlessItIsLessCertain(t *testing.T) {
	for _, tt := range []struct{ wasGuess, isGuess, joins bool }{{false, false, true}, {true, true, true}, {false, true, false}} {
		l, v4, v6 := load(t, t.TempDir(), "1"), entry("a", "a1", 1), entry("a", "a1", 1)
		v4.IsGuess, v6.IsGuess, v6.Addresses[0].Addr = tt.wasGuess, tt.isGuess, netip.MustParseAddr("fd00::1")
		must(t, errors.Join(l.Put(v4), l.PutMissing(v6)))
		if got := l.HasHolder(v6.Addresses[0].Addr, isAny); got != tt.joins {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestAddThatReplacesItsGuessHasNotEnded(t *testing.T) {
	l, guess, added := load(t, t.TempDir(), "1"), entry("a", "a1", 1), entry("a", "a1", 1)
	guess.Network, guess.IsGuess = "guessed", true
	must(t, errors.Join(l.Put(guess), l.Put(added)))
	if l.HasEnded(added.Attachment()) || l.HasHolder(ip(1), func(e Entry) bool { return e.IsGuess }) {
		t.Error("the sandbox counts as ended, or the guess remains")
	}
}

func TestAddIsNotLateIfBothSandboxesHaveEnded(t *testing.T) {
	l, first, second := load(t, t.TempDir(), "1"), entry("a", "a1", 1), entry("a", "a2", 1)
	l.NoteEnded(first.Attachment())
	l.NoteEnded(second.Attachment())
	must(t, errors.Join(l.Put(first), l.Put(second)))
}

func TestEntryKnowsItsClaim(t *testing.T) {
	claim := block.NewKeeper(block.ClaimKind, "db")
	if got := EntryOf("", block.Owner{Keeper: claim}); got.Claim != claim {
		t.Errorf("got %+v", got)
	}
}

func TestNetworksOfAnInterface(t *testing.T) {
	l, added, guessed := load(t, t.TempDir(), "1"), entry("a", "a1", 1), entry("b", "b1", 2)
	guessed.IsGuess = true
	must(t, errors.Join(l.Put(added), l.PutMissing(guessed)))
	for container, want := range map[string]string{"a1": added.Network, "b1": "renamed", "c1": "renamed"} {
		a := added.Attachment()
		a.Network, a.ContainerID = "renamed", container
		if got := l.FindNetwork(a); got != want {
			t.Errorf("%s: got %v, want %s", container, got, want)
		}
	}
}

// The sandbox still has the addresses of its other interfaces, also if they are on the same network (INV-10).
func TestDelEndsOnlyTheEntryOfItsInterface(t *testing.T) {
	for _, isRenamed := range []bool{false, true} {
		l, first, second := load(t, t.TempDir(), "1"), entry("a", "a1", 1), entry("a", "a1", 2)
		second.IfName = "net1"
		del := ipam.DetachRequest{Attachment: first.Attachment(), AnyNetwork: true}
		if isRenamed {
			del.Network = "renamed"
		}
		must(t, errors.Join(l.Put(first), l.Put(second), l.EndByDel(del)))
		if left := l.Select(func(Entry) bool { return true }); len(left) != 1 || left[0].Key != second.Key {
			t.Errorf("the DEL of eth0 on the network %s has left %+v, want only the entry of net1", del.Network, left)
		}
	}
}

func TestSelectOfPodLooksAtNoOtherPod(t *testing.T) {
	dir := t.TempDir()
	l := load(t, dir, "1")
	ended, earlier, own, withoutUID := entry("a", "a0", 1), entry("a", "a1", 2), entry("a", "a2", 3), entry("", "a2", 4)
	ended.IfName, earlier.IfName, withoutUID.IfName = "net1", "net2", "net3"
	for _, e := range []Entry{ended, earlier, own, own, withoutUID, entry("b", "b1", 5), entry("c", "c1", 6)} {
		must(t, l.Put(e))
	}
	must(t, l.Retract(ended.Attachment()))
	for range 2 {
		looks := 0
		found := l.SelectOfPod(own, func(Entry) bool { looks++; return true })
		slices.SortFunc(found, func(x, y Entry) int { return x.Addresses[0].Addr.Compare(y.Addresses[0].Addr) })
		if want := []Entry{earlier, own, withoutUID}; !reflect.DeepEqual(found, want) || looks != len(want) {
			t.Fatalf("found %+v with %d looks, want %+v", found, looks, want)
		}
		must(t, l.Load())
	}
}
