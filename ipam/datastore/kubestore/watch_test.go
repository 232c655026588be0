// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

const watchCall = "GET ipamhandles?allowWatchBookmarks=true&resourceVersion="

// short limits each WATCH of handles to a second. No WATCH then counts as interrupted, because
// interrupted allows for a second.
func short(t *testing.T, s *Store) *table[block.HandleID, datastore.Handle] {
	t.Helper()
	handles, ok := s.Store().Handles.(*table[block.HandleID, datastore.Handle])
	if !ok {
		t.Fatalf("handles are in a %T", s.Store().Handles)
	}
	handles.watchFor = time.Second
	return handles
}

// seen runs a watch to its end and returns the changes, one a line.
func seen(t *testing.T, s *Store) (changes []string, end error) {
	t.Helper()
	for c, err := range s.Store().Handles.Watch(t.Context()) {
		if err != nil {
			if end != nil {
				t.Errorf("%v after the end, which was %v", err, end)
			}
			end = err
			continue
		}
		changes = append(changes, fmt.Sprint(c.Kind, " ", c.Entry.Key, " ", c.Entry.Rev, " ", c.Entry.UID))
	}
	return changes, end
}

func line(kind, object string) string {
	return fmt.Sprintf(`{"type":%q,"object":%s}`+"\n", kind, object)
}

// After its time-out a WATCH continues at the last revision, which can come from a bookmark. If
// the revision was compacted, or the WATCH cannot be opened, the sequence ends with an error.
func TestWatchGoesOnAndEnds(t *testing.T) {
	gone := `{"kind":"Status","status":"Failure","reason":"Expired","code":410,"message":"too old"}`
	for name, end := range map[string]func(http.ResponseWriter){
		"event 410":      func(w http.ResponseWriter) { fmt.Fprint(w, line("ERROR", gone)) },
		"answer 410":     func(w http.ResponseWriter) { failure(w, http.StatusGone, "Expired") },
		"server is down": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"not a watch":    func(w http.ResponseWriter) { fmt.Fprint(w, "<html>") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // each waits before it opens again
			s, f := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
				switch n {
				case 0:
					fmt.Fprint(w, list("10", "", handle("a", "5"), handle("b", "7")))
				case 1:
					fmt.Fprint(w, line("MODIFIED", handle("a", "11")), line("BOOKMARK", `{"metadata":{"resourceVersion":"15"}}`))
				case 2, 4: // the revision of the server, before the next WATCH
					fmt.Fprint(w, list("20", ""))
				case 3:
					// Deleted at 16: the entry is the one seen last, at 11.
					fmt.Fprint(w, line("DELETED", handle("a", "16")))
				default:
					end(w)
				}
			})
			short(t, s)
			changes, err := seen(t, s)
			want := []string{"1 a 5 u-a", "1 b 7 u-b", "3   ", "1 a 11 u-a", "2 a 11 u-a"}
			if d := cmp.Diff(want, changes); d != "" {
				t.Errorf("changes (-want +got):\n%s", d)
			}
			if err == nil || !strings.Contains(err.Error(), "watch IPAMHandle") {
				t.Errorf("ended with %v; want an error that says what failed", err)
			}
			const where, second = "GET ipamhandles?limit=1", "timeoutSeconds=1&watch=true"
			calls := []string{"GET ipamhandles?limit=2", watchCall + "10&" + second, where, watchCall + "15&" + second, where, watchCall + "16&" + second}
			if d := cmp.Diff(calls, f.made()[:min(6, len(f.made()))]); d != "" {
				t.Errorf("calls (-want +got):\n%s", d)
			}
		})
	}
}

// Case D11: a watch of a restored store ends with an error. A WATCH would yield nothing until
// the store reaches the old revision.
func TestWatchOfARestoredStore(t *testing.T) {
	s, f := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		switch n {
		case 0:
			fmt.Fprint(w, list("100", "", handle("a", "5")))
		case 1: // after its time-out
		default:
			fmt.Fprint(w, list("99", ""))
		}
	})
	short(t, s)
	if _, err := seen(t, s); err == nil || !strings.Contains(err.Error(), "restored from a backup") {
		t.Errorf("ended with %v", err)
	}
	if n := len(f.made()); n != 3 {
		t.Errorf("%d calls: %v", n, f.made())
	}
}

// Case D11: after an interruption the next server may have another store, in which the revision
// has no meaning. So the watch ends, also if the stream ended without an error or amid an
// event.
func TestWatchInterrupted(t *testing.T) {
	for name, sent := range map[string]string{"the server was told to stop": "", "amid an event": `{"type":"ADDED","obj`} {
		t.Run(name, func(t *testing.T) {
			s, f := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
				if n == 0 {
					fmt.Fprint(w, list("10", "", handle("a", "5")))
				} else {
					fmt.Fprint(w, sent)
				}
			})
			if sent != "" {
				short(t, s)
			}
			if _, err := seen(t, s); !errors.Is(err, datastore.ErrInterrupted) || len(f.made()) != 2 {
				t.Errorf("ended with %v, after the calls %v", err, f.made())
			}
		})
	}
}

// Case D11: the agents' watch of affinities resumes after an interruption. In a small cluster it starts again a few
// seconds later, because a restored server may have passed its revision.
func TestResumedWatchEndsSoon(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, func(n int, w http.ResponseWriter, r *http.Request) {
		switch n {
		case 0, 2, 4, 6:
			fmt.Fprint(w, list("10", "", handle("a", "5")))
		case 1, 5: // the interruptions
		case 3:
			timeout, err := time.ParseDuration(r.URL.Query().Get("timeoutSeconds") + "s")
			if err != nil || timeout > 6*time.Second {
				t.Errorf("the WATCH lasts %v: %v", timeout, err)
				return
			}
			fmt.Fprint(w, line("MODIFIED", handle("a", "11")))
			<-time.After(timeout)
		default:
			failure(w, http.StatusGone, "Expired")
		}
	})
	handles := short(t, s)
	handles.watchFor, handles.resumesWatch = watchFor, true
	if changes, err := seen(t, s); !errors.Is(err, datastore.ErrInterrupted) || len(changes) != 3 {
		t.Errorf("ended with %v, after the changes %q", err, changes)
	}
	began := time.Now()
	if _, err := seen(t, s); handles.lastDeadline.Load().HasPassed(began.Add(9 * time.Second)) {
		t.Errorf("the next interruption has not doubled the delay; ended with %v", err)
	}
}

// Case D15: an unreadable object changes nothing for a watch: the last readable version counts
// until the object is deleted (INV-2).
func TestWatchLeavesOutWhatItCannotRead(t *testing.T) {
	bad := func(name, rev string) string {
		return strings.Replace(handle(name, rev), `"handle"`, `"addresses":["x"],"handle"`, 1)
	}
	s, f := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		switch n {
		case 0:
			fmt.Fprint(w, list("10", "", handle("a", "5"), bad("b", "6")))
		case 1:
			fmt.Fprint(w, line("MODIFIED", bad("a", "11")), line("DELETED", bad("b", "12")), line("DELETED", bad("a", "13")))
		default:
			failure(w, http.StatusGone, "Expired")
		}
	})
	changes, err := seen(t, s)
	if d := cmp.Diff([]string{"1 a 5 u-a", "3   ", "2 a 5 u-a"}, changes); d != "" || err == nil {
		t.Errorf("changes (-want +got):\n%s, ended with %v", d, err)
	}
	for _, text := range []string{"IPAMHandle b", "IPAMHandle a", "spec.addresses"} {
		if !strings.Contains(f.log.String(), text) {
			t.Errorf("log does not say %q:\n%s", text, f.log.String())
		}
	}
}

// INV-14: lists and watches leave out no object of an operator.
func TestSettingsThatCannotBeReadFail(t *testing.T) {
	s, _ := serve(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, list("10", "", `{"metadata":{"name":"r"},"spec":{"reservedCIDRs":["10.0.0.0/8","10.0.0/9"]}}`))
	})
	_, err := s.Store().Reservations.List(t.Context(), datastore.Query{MayBeStale: true})
	var watch error
	for c, err := range s.Store().Reservations.Watch(t.Context()) {
		if watch = err; err == nil {
			t.Errorf("watch yields %+v", c)
		}
	}
	for what, err := range map[string]error{"list": err, "watch": watch} {
		if err == nil || !strings.Contains(err.Error(), "IPReservation r") || !strings.Contains(err.Error(), "spec.reservedCIDRs[1]") {
			t.Errorf("%s: %v; want an error that names object and field", what, err)
		}
		if errors.Is(err, datastore.ErrRefused) {
			t.Errorf("%s: %v is a refusal of a write", what, err)
		}
	}
}
