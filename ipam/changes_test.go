// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// changeLog collects the reported changes as "CONTAINER STATE".
type changeLog struct {
	mu    sync.Mutex
	lines []string
}

func (l *changeLog) add(_ context.Context, c Change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, fmt.Sprint(c.After.Active.ContainerID, " ", c.After.State))
}

func newObservedClient(t *testing.T) (*world, *Client, *memstore.Faults, *changeLog) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", size(26))
	w.mustAttach(pod("a", "first", "first"), 1, 0) // so that an ADD needs only one write
	store, faults := w.mem.Client("observed")
	log := new(changeLog)
	return w, New(store, Options{Clock: w.clock, Changed: log.add}), faults, log
}

// An ADD and a DEL are each reported once, however often they are repeated and whatever happens to their write.
func TestEachChangeIsReportedOnce(t *testing.T) {
	for _, fault := range []memstore.Fault{0, memstore.Conflict, memstore.LostReply, memstore.LostRequest, memstore.LateRequest} {
		w, c, faults, log := newObservedClient(t)
		web := pod("a", "web", "c1")
		faults.Plan(1, fault)
		for range 2 {
			if _, err := w.attach(c, request(web, 1, 0)); err != nil {
				t.Fatal(fault, err)
			}
		}
		faults.Plan(faults.Writes()+1, fault)
		for range 2 {
			if err := w.detach(c, web); err != nil {
				t.Fatal(fault, err)
			}
		}
		if want := []string{"c1 allocated", "c1 cooling"}; !slices.Equal(log.lines, want) {
			t.Errorf("%v: reported %q, want %q", fault, log.lines, want)
		}
	}
}

func TestReleaseOfAnotherWriterIsNotReported(t *testing.T) {
	w, c, faults, log := newObservedClient(t)
	web := pod("a", "web", "c1")
	w.mustAttach(web, 1, 0)
	faults.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Write == 1 {
			w.pass(time.Second)
			w.mustDetach(web)
		}
		return nil
	})
	if err := w.detach(c, web); err != nil || len(log.lines) > 0 {
		t.Errorf("reported %q, error %v; want neither", log.lines, err)
	}
}

func TestSharedWriteIsReportedToEachCaller(t *testing.T) {
	w, _, _, _ := newObservedClient(t)
	type key struct{}
	var reported sync.Map
	c := New(w.mem.Store(), Options{Clock: w.clock, Changed: func(ctx context.Context, c Change) {
		_, isRepeat := reported.LoadOrStore(ctx.Value(key{}), true)
		if isRepeat || ctx.Value(key{}) != c.After.Active.ContainerID || c.After.State != block.Allocated || c.Pool != "v4" {
			t.Errorf("request %v got %+v", ctx.Value(key{}), c)
		}
	}})
	var requests sync.WaitGroup
	for i := range 30 {
		id := fmt.Sprint("c", i)
		requests.Go(func() {
			_, err := c.Attach(context.WithValue(t.Context(), key{}, id), request(pod("a", id, id), 1, 0))
			if _, ok := reported.Load(id); err != nil || !ok {
				t.Errorf("%s: reported: %t, error %v", id, ok, err)
			}
		})
	}
	requests.Wait()
}
