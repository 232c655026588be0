// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
)

// store receives the DELs of a test. Each DEL lasts so long that fifty DELs, due within half a
// second, always overlap.
type store struct {
	t    *testing.T
	mu   sync.Mutex
	fail func(agentapi.DelRequest) error
	// The number of DELs of each container, the times of successful DELs, and the highest number of
	// DELs at once.
	tried         map[string]int
	done          []time.Time
	running, most int
}

func newStore(t *testing.T) *store { return &store{t: t, tried: map[string]int{}} }

func (s *store) del(ctx context.Context, r agentapi.DelRequest) error {
	s.mu.Lock()
	s.tried[r.ContainerID]++
	s.running++
	s.most = max(s.most, s.running)
	s.mu.Unlock()
	select {
	case <-time.After(100 * time.Millisecond):
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	if s.fail != nil {
		if err := s.fail(r); err != nil {
			return err
		}
	}
	s.done = append(s.done, time.Now())
	return ctx.Err()
}

// set changes the store's error, and resets the highest number of DELs at once.
func (s *store) set(fail func(agentapi.DelRequest) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail, s.most = fail, 0
}

func (s *store) count() (done, most int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.done), s.most
}

// run starts q.Run, and returns a function that stops it.
func (s *store) run(q *Queue) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan error)
	go func() {
		ended <- q.Run(ctx, func(ctx context.Context, a agentapi.Attachment) error { return q.Complete(ctx, a, s.del) })
	}()
	return func() {
		s.t.Helper()
		cancel()
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	}
}

// pass advances the clock of a synctest bubble by d.
func pass(d time.Duration) { <-time.After(d) }

func always(err error) func(agentapi.DelRequest) error {
	return func(agentapi.DelRequest) error { return err }
}

func forbidden() error {
	err := apierrors.NewForbidden(schema.GroupResource{Group: "ipam.allod.io", Resource: "ipamblocks"}, "b", errors.New("RBAC"))
	return fmt.Errorf("DEL: %w", datastore.Refused(err))
}

// The store refuses one entry among 50 good ones. The good ones are replayed within seconds. The
// refused one becomes a dead letter, is reported once, and is tried again after a restart of the
// agent.
func TestRefusedEntry(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		q, log := newQueue(dir)
		for i := range 51 {
			put(t, q, i)
		}
		bad := request(25).ContainerID
		s := newStore(t)
		s.set(func(r agentapi.DelRequest) error {
			if r.ContainerID == bad {
				return forbidden()
			}
			return nil
		})
		stop := s.run(q)
		pass(3 * time.Second)
		if n, _ := s.count(); n != 50 || !has(t, q, 25) {
			t.Errorf("%d DELs in 3 s, want 50", n)
		}
		pass(4 * time.Minute)
		if diff := cmp.Diff(Stats{Queued: 1}, stats(t, q)); diff != "" {
			t.Errorf("dead too soon: %s", diff)
		}
		pass(time.Hour)
		if diff := cmp.Diff(Stats{Dead: 1}, stats(t, q)); diff != "" || log.Count("WARN") != 1 || log.Count("WARN", "RBAC") != 1 {
			t.Errorf("%s, %d warnings", diff, log.Count("WARN"))
		}
		if n := s.tried[bad]; n < deadAfter || n > 15 {
			t.Errorf("tried %d times", n)
		}
		if !has(t, q, 25) {
			t.Error("a dead letter is a queued DEL")
		}
		stop()

		s.set(nil)
		stop = s.run(q)
		pass(3 * time.Second)
		stop()
		if diff := cmp.Diff(Stats{}, stats(t, q)); diff != "" || has(t, q, 25) {
			t.Errorf("after a new start: %s", diff)
		}
	})
}

// An ADD also completes a dead letter of its attachment. Otherwise a restart of the agent would
// replay the DEL, and release the address of the running pod (INV-2).
func TestDeadLetterBeforeItsADD(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	put(t, q, 1)
	q.moveToDead(result{name: fileName(request(1).Attachment)})
	put(t, q, 1)
	if diff := cmp.Diff(Stats{Queued: 1, Dead: 1}, stats(t, q)); diff != "" {
		t.Fatal(diff)
	}
	if err := q.withDirLock(q.requeueDead); err != nil {
		t.Error(err)
	}
	n := 0
	err := q.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error { n++; return nil })
	if diff := cmp.Diff(Stats{}, stats(t, q)); err != nil || n != 2 || diff != "" {
		t.Errorf("%d DELs, %v, %s", n, err, diff)
	}
}

// The store is down for hours (case R12). No DEL is dropped, and few requests are made. When the
// store is back, all DELs are replayed soon, but not all at once.
func TestLongOutage(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const n, outage = 50, 2 * time.Hour
		q, log := newQueue(dir)
		s := newStore(t)
		s.set(always(agentapi.AsError(context.DeadlineExceeded)))
		stop := s.run(q)
		for i := range n {
			put(t, q, i)
		}
		pass(outage)
		if diff := cmp.Diff(Stats{Queued: n}, stats(t, q)); diff != "" || log.Count("WARN") > 0 {
			t.Fatalf("%s, %d warnings", diff, log.Count("WARN"))
		}
		if st, err := q.Stats(); err != nil || st.Oldest < outage || st.Oldest > outage+time.Minute {
			t.Errorf("%+v, %v", st, err)
		}
		if _, most := s.count(); most > minRunning {
			t.Errorf("%d DELs at once at a store that is away", most)
		}
		for id, tried := range s.tried {
			if most := int(outage/(maxDelay/2)) + 10; tried > most || tried < int(outage/maxDelay) {
				t.Errorf("%s was tried %d times", id, tried)
			}
		}
		s.set(nil)
		pass(maxDelay)
		done, most := s.count()
		if done != n || most > maxRunning || most <= minRunning {
			t.Errorf("%d DELs after the outage, %d at once", done, most)
		}
		if took := s.done[done-1].Sub(s.done[0]); took > 2*firstDelay {
			t.Errorf("the last %v after the first", took)
		}
		stop()
	})
}

// If the store does not answer some DELs, the other DELs are replayed all the same.
func TestHangingEntries(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		q, _ := newQueue(dir)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		var mu sync.Mutex
		done := 0
		wg.Go(func() {
			err := q.Run(ctx, func(ctx context.Context, a agentapi.Attachment) error {
				if a.ContainerID < request(minRunning-1).ContainerID {
					<-ctx.Done()
					return ctx.Err()
				}
				mu.Lock()
				defer mu.Unlock()
				done++
				return q.Complete(ctx, a, func(context.Context, agentapi.DelRequest) error { return nil })
			})
			if err != nil {
				t.Error(err)
			}
		})
		for i := range 50 {
			put(t, q, i)
		}
		pass(5 * time.Second)
		cancel()
		wg.Wait()
		if done != 50-(minRunning-1) {
			t.Errorf("%d DELs", done)
		}
	})
}

// The running agent replays the DELs of other processes, and removes the files of dead processes.
func TestTwoProcesses(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		agent, _ := newQueue(dir)
		direct, _ := newQueue(dir)
		s := newStore(t)
		stop := s.run(agent)
		pass(time.Minute)
		for i := range 10 {
			put(t, direct, i)
		}
		leaveIncomplete(t, direct)
		pass(scanInterval + 2*firstDelay)
		if n, _ := s.count(); n != 10 {
			t.Errorf("%d DELs, want 10", n)
		}
		pass(scanInterval)
		stop()
		if diff := cmp.Diff(Stats{}, stats(t, direct)); diff != "" {
			t.Error(diff)
		}
		if left, err := os.ReadDir(direct.tmpDir()); err != nil || len(left) > 0 {
			t.Errorf("left in tmp: %v, %v", left, err)
		}
	})
}

func TestJudge(t *testing.T) {
	expired := errors.New("the token has expired")
	for name, c := range map[string]struct {
		err  error
		want verdict
	}{
		"success":       {nil, done},
		"forbidden":     {forbidden(), refused},
		"invalid":       {fmt.Errorf("DEL: %w", ipam.ErrInvalid), refused},
		"throttled":     {fmt.Errorf("DEL: %w", datastore.ErrBusy), failed},
		"newer format":  {datastore.Refused(errors.New("format 42")), refused},
		"code 7":        {&agentapi.Error{Code: agentapi.CodeBadConfig}, refused},
		"code 11":       {&agentapi.Error{Code: agentapi.CodeTryAgain}, failed},
		"deadline":      {context.DeadlineExceeded, failed},
		"unknown fault": {errors.New("x"), failed},
		"lost write":    {ipam.ErrUnknownOutcome, failed},
		"known better":  {datastore.Refused(expired), failed},
	} {
		t.Run(name, func(t *testing.T) {
			q, _ := newQueue(t.TempDir())
			q.Refusal = func(err error) (refused, tells bool) { return false, errors.Is(err, expired) }
			if got := q.classifyError(c.err); got != c.want {
				t.Errorf("%d, want %d", got, c.want)
			}
		})
	}
}

func TestDeadLetterEndsWithItsRecord(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		q, log := newQueue(dir)
		const recorded, unknown, released, ofOtherNode = 0, 1, 2, 3
		q.Holds = func(_ context.Context, a agentapi.Attachment) (bool, error) {
			if a == request(unknown).Attachment {
				return false, errors.New("the store is down")
			}
			return a == request(recorded).Attachment, nil
		}
		for _, i := range []int{recorded, unknown, released} {
			put(t, q, i)
		}
		put(t, New(dir, "renamed", newLog(log)), ofOtherNode)
		s := newStore(t)
		s.set(always(forbidden()))
		defer s.run(q)()
		pass(2 * time.Hour)
		if diff := cmp.Diff(Stats{Dead: 2}, stats(t, q)); diff != "" || !has(t, q, recorded) || !has(t, q, unknown) {
			t.Errorf("the wrong letters are left: %s", diff)
		}
	})
}
