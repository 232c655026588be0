// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// A scan and a starting watch pass each page on before they ask for the next, however many pages there are.
func TestPagesAreNotCollected(t *testing.T) {
	for _, pages := range []int{2, 20} {
		s, f := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
			next := "more"
			if (n+1)%pages == 0 {
				next = ""
			}
			fmt.Fprint(w, list("10", next, handle("h"+strconv.Itoa(n), "5")))
		})
		entries := 0
		count := func(datastore.Entry[block.HandleID, datastore.Handle]) {
			entries++
			if calls := len(f.made()); calls != entries {
				t.Fatalf("entry %d came after %d pages", entries, calls)
			}
		}
		if err := datastore.Scan(t.Context(), s.Store().Handles, datastore.Query{}, func() { t.Error("restart") }, count); err != nil {
			t.Fatal(err)
		}
		for c, err := range s.Store().Handles.Watch(t.Context()) {
			if err != nil || c.Kind == datastore.Synced {
				break
			}
			count(c.Entry)
		}
		if entries != 2*pages {
			t.Errorf("%d entries in two lists of %d pages", entries, pages)
		}
	}
}

// If the first list of a watch starts again, the consumer has got some objects already. The watch must not
// report Synced if one of them was deleted meanwhile.
func TestWatchWhosePagesExpire(t *testing.T) {
	for second, want := range map[string][]string{"b": {"a", "b", "a", "b", "synced"}, "c": {"a", "b", "a", "c", "interrupted"}} {
		s, _ := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
			switch n {
			case 0:
				fmt.Fprint(w, list("10", "more", handle("a", "5"), handle("b", "7")))
			case 1:
				failure(w, http.StatusGone, "Expired")
			default:
				fmt.Fprint(w, list("20", "", handle("a", "5"), handle(second, "11")))
			}
		})
		var got []string
		for c, err := range s.Store().Handles.Watch(t.Context()) {
			if c.Kind == datastore.Synced {
				got = append(got, "synced")
				break
			}
			if errors.Is(err, datastore.ErrInterrupted) {
				got = append(got, "interrupted")
				break
			}
			got = append(got, string(c.Entry.Key))
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
	}
}
