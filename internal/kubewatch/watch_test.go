// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"pgregory.net/rapid"

	"github.com/allod/allod/test/fixture"
)

// things trims an object to the text "name UID", with the name as its key.
type things = Objects[string, string]

func newThings(s *script, latest bool, log *fixture.Log) *things {
	return New(Source[string, string]{
		Resource: "things", Server: s.server(), Latest: latest,
		Trim: func(o metav1.Object) (string, string, bool) {
			return o.GetName(), o.GetName() + " " + string(o.GetUID()), true
		},
		Otherwise: "nobody knows", Log: slog.New(slog.NewTextHandler(log, nil)),
	})
}

// watching watches the objects of s in a synctest bubble. stop ends the watch.
func watching(t testing.TB, s *script, latest bool) (w *things, log *fixture.Log, stop func()) {
	t.Helper()
	log = &fixture.Log{}
	w = newThings(s, latest, log)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	return w, log, func() {
		cancel()
		running.Wait()
	}
}

// later lets enough time pass in the bubble for many tries.
func later() {
	<-time.After(10 * time.Minute)
	synctest.Wait()
}

// each runs a test with every kind of server and of watch, each in its own bubble.
func each(t *testing.T, test func(t *testing.T, streams, latest bool)) {
	t.Helper()
	for _, streams := range []bool{false, true} {
		for _, latest := range []bool{false, true} {
			t.Run(fmt.Sprintf("streams lists: %t, latest: %t", streams, latest), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, streams, latest) })
			})
		}
	}
}

// Case C6: a repeated fault is logged once, with the missing permission. It causes neither a flood of
// calls nor one list of all objects after the other. Nothing counts as current until the watch is
// open again (INV-2). An account that may list and not watch, like that of a node agent, gets the
// first list: the agent waits for it before it serves.
func TestWhatFailsIsLoggedOnce(t *testing.T) {
	each(t, func(t *testing.T, streams, latest bool) {
		s := newScript(thing("a", "1"))
		s.streams = streams
		s.refuse(refused)
		w, log, stop := watching(t, s, latest)
		defer stop()
		cannot, reads := "cannot watch things", 1
		if latest {
			cannot, reads = "", 0
		}
		for _, step := range []struct {
			name    string
			refuses func(string) error
			known   bool
			current bool
			reads   int // of all objects, at most
			says    string
		}{
			{"no server", refused, false, false, 0, "level=WARN msg=\"things are not watched: nobody knows\""},
			{"no right", forbidden("list", "revision", "watch"), false, false, 0, "needs the verbs list and watch on things"},
			{"no right to watch", forbidden("watch"), !latest, false, reads, cannot},
			{"all is well", nil, true, true, 1, "level=INFO msg=\"things are watched now\""},
			{"still", nil, true, true, 0, ""},
		} {
			s.refuse(step.refuses)
			s.took()
			later()
			switch lines := log.Take(); {
			case step.says == "" && len(lines) == 0:
			case len(lines) != 1 || step.says == "" || !strings.Contains(lines[0], step.says):
				t.Errorf("%s: logged %q; want one line with %q", step.name, lines, step.says)
			}
			if _, known, current := w.Get("a"); known != step.known || current != step.current {
				t.Errorf("%s: known: %t, counts as current: %t", step.name, known, current)
			}
			if err := w.Fault(); (err == nil) != step.current {
				t.Errorf("%s: the fault is %v", step.name, err)
			}
			if vs, current := w.GetAll([]string{"nobody", "a"}); vs[0] != "" || (vs[1] != "") != step.known || current != step.current {
				t.Errorf("%s: asked for two: %q, counts as current: %t", step.name, vs, current)
			}
			took := s.took()
			for verb, n := range took {
				if n > 60 {
					t.Errorf("%s: %d calls to %s in ten minutes", step.name, n, verb)
				}
			}
			if took["read"] > step.reads {
				t.Errorf("%s: all things were read %d times", step.name, took["read"])
			}
		}
	})
}

// If a server ends each WATCH after one event, the next WATCH does not follow at once.
func TestShortWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript()
		s.change(apiwatch.Added, thing("a", "1"))
		s.short = true
		_, _, stop := watching(t, s, true)
		defer stop()
		later()
		if took := s.took(); took["watch"] > 602 || took["watch"] < 300 || took["read"] > 8 {
			t.Errorf("%v in ten minutes", took)
		}
	})
}

// If a server or a proxy ends each stream before its list is complete, the next stream does not
// follow at once: 5,000 nodes would flood the server. The objects come from a LIST instead.
func TestCutLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(thing("a", "1"), thing("b", "1"))
		s.streams, s.cut = true, true
		s.refuse(forbidden("list"))
		w, _, stop := watching(t, s, false)
		defer stop()
		later()
		if n := s.took()["watch"]; n > 602 {
			t.Errorf("%d in ten minutes", n)
		}
		if _, _, current := w.Get("a"); current {
			t.Error("half a list counts as current")
		}
		s.refuse(nil)
		later()
		if _, _, current := w.Get("a"); !current || len(w.All()) != 2 {
			t.Errorf("it has %q, current: %t", w.All(), current)
		}
	})
}

// While a server accepts the next WATCH and sends nothing, changes count as missing, however long
// that takes (INV-14).
func TestSilentServer(t *testing.T) {
	each(t, func(t *testing.T, streams, latest bool) {
		s := newScript(thing("a", "1"))
		s.streams = streams
		w, _, stop := watching(t, s, latest)
		defer stop()
		<-time.After(time.Minute)
		s.silence(true)
		s.end(nil)
		<-time.After(2 * time.Second)
		if _, _, current := w.Get("a"); current {
			t.Error("what is known counts as current without a WATCH")
		}
		s.silence(false)
		<-time.After(time.Second)
		if _, _, current := w.Get("a"); !current {
			t.Error("it does not count as current again")
		}
	})
}

// A broken watch continues where it stopped, and costs one list. While the server is away the objects are not current.
func TestWatchBreaks(t *testing.T) {
	each(t, func(t *testing.T, streams, latest bool) {
		s := newScript(thing("a", "1"), thing("b", "1"))
		s.streams = streams
		w, _, stop := watching(t, s, latest)
		defer stop()
		later()
		s.change(apiwatch.Modified, thing("a", "2"))
		synctest.Wait()
		s.refuse(refused)
		s.end(nil)
		later()
		if a, is, current := w.Get("a"); a != "a 2" || !is || current {
			t.Errorf("without a server: %q, %t, current: %t", a, is, current)
		}
		s.refuse(nil)
		s.took()
		later()
		s.change(apiwatch.Deleted, thing("b", "1"))
		synctest.Wait()
		if _, is, current := w.Get("b"); is || !current || len(w.All()) != 1 {
			t.Errorf("after its deletion: %t, current: %t, all: %q", is, current, w.All())
		}
		if n := s.took()["read"]; n != 1 {
			t.Errorf("all things were read %d times", n)
		}
		select {
		case <-w.Gone():
		default:
			t.Error("it was not told that one has gone")
		}
	})
}

// A watch lists all objects again if the server no longer knows its revision (410), or does not
// know the revision yet because it was restored from a backup (case D11). Objects deleted
// meanwhile are gone then.
func TestListsAnew(t *testing.T) {
	for restored, revision := range map[bool]int{false: 110, true: 50} {
		t.Run(fmt.Sprint("restored: ", restored), func(t *testing.T) {
			each(t, func(t *testing.T, streams, latest bool) {
				s := newScript(thing("a", "1"), thing("b", "1"))
				s.streams = streams
				w, log, stop := watching(t, s, latest)
				defer stop()
				<-time.After(time.Minute)
				s.unseen(revision, thing("b", "2"), thing("c", "1"))
				if restored {
					s.end(nil)
				} else {
					s.end(expired)
				}
				synctest.Wait()
				if _, _, current := w.Get("b"); current && !restored {
					t.Error("it counts as current before it has the changes that it missed")
				}
				later()
				if all := slices.Sorted(slices.Values(w.All())); !slices.Equal(all, []string{"b 2", "c 1"}) {
					t.Errorf("it has %q", all)
				}
				if lines := log.Take(); restored != (len(lines) > 0 && strings.Contains(lines[0], "restored from a backup")) {
					t.Errorf("logged %q", lines)
				}
			})
		})
	}
}

// Case D11: a restored server may have passed the revision of the watch, and then resumes it without an error.
func TestRestoredServerHasPassedTheRevision(t *testing.T) {
	for name, tt := range map[string]struct{ lateBy, noticedWithin time.Duration }{
		"the WATCH ends early":   {noticedWithin: 10 * time.Second},
		"the process was paused": {lateBy: time.Minute, noticedWithin: 11 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			each(t, func(t *testing.T, streams, latest bool) {
				s := newScript(thing("a", "1"), thing("b", "1"))
				s.streams, s.lateBy = streams, tt.lateBy
				w, log, stop := watching(t, s, latest)
				defer stop()
				<-time.After(time.Minute)
				s.mu.Lock()
				s.lateBy = 0
				s.mu.Unlock()
				s.unseen(110, thing("b", "2"))
				if tt.lateBy == 0 {
					s.end(nil)
				}
				<-time.After(tt.noticedWithin)
				if all, lines := w.All(), log.Take(); !slices.Equal(all, []string{"b 2"}) || len(lines) > 0 {
					t.Errorf("it has %q, and logged %q", all, lines)
				}
			})
		})
	}
}

// Case D11: a WATCH ends as planned, and the next call is held up until a restored server answers it.
func TestRestoreWhileAWatchIsOpened(t *testing.T) {
	each(t, func(t *testing.T, streams, latest bool) {
		s := newScript(thing("a", "1"))
		s.streams = streams
		w, _, stop := watching(t, s, latest)
		defer stop()
		<-time.After(time.Minute)
		s.silence(true)
		later()
		s.unseen(110)
		s.silence(false)
		<-time.After(11 * time.Minute)
		if all := w.All(); len(all) > 0 {
			t.Errorf("it has %q", all)
		}
	})
}

// After an outage the list comes soon, even if earlier cuts have made lists rare.
func TestOutageAfterManyCuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(thing("a", "1"))
		w, _, stop := watching(t, s, true)
		defer stop()
		for range 60 {
			<-time.After(time.Minute)
			s.end(nil)
		}
		<-time.After(time.Minute)
		s.refuse(refused)
		s.end(nil)
		<-time.After(time.Minute)
		s.unseen(110)
		s.refuse(nil)
		<-time.After(2 * time.Minute)
		if all := w.All(); len(all) > 0 {
			t.Errorf("it has %q", all)
		}
	})
}

// An overloaded server that refuses one WATCH gets no list for it.
func TestBusyServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(thing("a", "1"))
		_, _, stop := watching(t, s, true)
		defer stop()
		<-time.After(time.Minute)
		s.took()
		s.refuse(func(string) error {
			s.refuses = nil
			return apierrors.NewTooManyRequests("busy", 1)
		})
		later()
		later()
		if took := s.took(); took["read"] > 0 || took["watch"] < 2 {
			t.Errorf("calls: %v", took)
		}
	})
}

// Run returns at once also while the API server is down, and the error of Wait says why the first
// list is missing.
func TestStopsWithoutServer(t *testing.T) {
	each(t, func(t *testing.T, streams, latest bool) {
		s := newScript()
		s.streams = streams
		s.refuse(refused)
		w, _, stop := watching(t, s, latest)
		later()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.Wait(ctx); err == nil || !strings.Contains(err.Error(), "connection refused") {
			t.Errorf("waited for it: %v", err)
		}
		before := time.Now()
		stop()
		if d := time.Since(before); d != 0 {
			t.Errorf("it ended %v later", d)
		}
	})
}

// The first list of a node may come from the cache of the API server, so that 5,000 nodes do not
// read etcd at once. The cache serves only lists without a limit. The collector reads the latest
// objects, in pages.
func TestWhatIsAskedFor(t *testing.T) {
	for latest, want := range map[bool]metav1.ListOptions{false: {ResourceVersion: "0"}, true: {Limit: PageSize}} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(thing("a", "1"))
			_, _, stop := watching(t, s, latest)
			later()
			stop()
			if len(s.asked) != 1 || s.asked[0].ResourceVersion != want.ResourceVersion || latest && s.asked[0].Limit != want.Limit {
				t.Errorf("latest: %t: asked for %+v", latest, s.asked)
			}
		})
	}
}

// The untrimmed objects of a large cluster are never all in memory at once.
func TestPages(t *testing.T) {
	s := newScript()
	const all = 2*PageSize + 1
	for i := range all {
		s.change(apiwatch.Added, thing(fmt.Sprint("thing-", i), "1"))
	}
	w := newThings(s, true, &fixture.Log{})
	var told []int
	if err := w.Fill(t.Context(), func(n int) { told = append(told, n) }); err != nil {
		t.Fatal(err)
	}
	if want := []int{PageSize, 2 * PageSize, all}; !slices.Equal(told, want) || len(w.All()) != all {
		t.Errorf("pages end at %v; want %v; %d are known", told, want, len(w.All()))
	}
}

// After any changes and any fault of the watch, the objects are the same as in a new list.
func TestWatchEqualsList(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		steps := rapid.SliceOfN(rapid.IntRange(0, 9), 1, 60).Draw(r, "steps")
		names := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), len(steps), len(steps)).Draw(r, "names")
		streams, latest := rapid.Bool().Draw(r, "streams"), rapid.Bool().Draw(r, "latest")
		synctest.Test(t, func(t *testing.T) {
			s := newScript(thing("a", "first"))
			s.streams = streams
			w, _, stop := watching(t, s, latest)
			defer stop()
			later()
			for i, step := range steps {
				o := thing(names[i], fmt.Sprint(i))
				old := s.things[o.Name]
				switch {
				case step == 0:
					s.end(expired) // only the next list contains the following changes
				case step == 1:
					s.end(nil)
				case step == 2:
					later()
				case old == nil:
					s.change(apiwatch.Added, o)
				case step < 6:
					s.change(apiwatch.Modified, o)
				default:
					s.change(apiwatch.Deleted, old.DeepCopy())
				}
			}
			later()
			fresh := newThings(s, latest, &fixture.Log{})
			if err := fresh.Fill(t.Context(), func(int) {}); err != nil {
				t.Fatal(err)
			}
			if want, got := slices.Sorted(slices.Values(fresh.All())), slices.Sorted(slices.Values(w.All())); !slices.Equal(want, got) {
				r.Errorf("a list has %q, the watch %q", want, got)
			}
		})
	})
}
