// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
)

const (
	// scanInterval is the time between two looks at the directory, for DELs of other processes.
	scanInterval = 5 * time.Second
	// attemptTimeout limits an attempt that nothing else ends. replay has shorter limits of its
	// own, which begin only after it has got its locks (case R8).
	attemptTimeout = 2 * time.Minute
)

// Run replays queued DELs until ctx ends, and then returns nil. For each entry it calls replay,
// which must call Complete. Each entry has its own delay between attempts. Several entries are
// tried at once, and more after each success.
//
// If the store refuses an entry many times, Run moves the entry to the directory "dead". An error that
// may mean that the store is down never counts as a refusal. Run first puts the entries of that
// directory back into the queue, because the cause may have been removed.
func (q *Queue) Run(ctx context.Context, replay func(context.Context, agentapi.Attachment) error) error {
	q.prepareDir(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	results := make(chan result)
	look := time.NewTicker(scanInterval)
	defer look.Stop()
	due := time.NewTimer(0)
	defer due.Stop()
	s := newSchedule()
	var logged string // the last fault of the directory that was logged
	q.refreshSchedule(s, &logged)
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-results:
			if isDead := s.finishAttempt(r.name, r.verdict, time.Now()); isDead {
				q.moveToDead(r)
			}
		case <-q.added:
			q.refreshSchedule(s, &logged)
		case <-look.C:
			q.removeSettledDead(ctx)
			q.refreshSchedule(s, &logged)
		case <-due.C:
		}
		names, idle := s.startDueEntries(time.Now())
		due.Reset(idle)
		for _, name := range names {
			running.Go(func() {
				select {
				case results <- q.attemptEntry(ctx, name, replay):
				case <-ctx.Done():
				}
			})
		}
	}
}

// result is the outcome of an attempt.
type result struct {
	name string
	verdict
	err error
}

// prepareDir logs a warning if the directory cannot be written, before a DEL needs it. Then it puts the
// dead letters back into the queue.
func (q *Queue) prepareDir(ctx context.Context) {
	release, err := q.lockEntry(ctx, "trial") // This creates the directories and a file, as a DEL would.
	if err != nil {
		q.log.Warn("the DEL queue cannot be written: while the store does not answer, every DEL fails", "err", fmt.Errorf("%w%s", err, diskAdvice(err)))
		return
	}
	release()
	if err := q.withDirLock(q.requeueDead); err != nil {
		q.log.Warn("the refused DELs (dead letters) cannot be queued again", "err", err)
	}
}

// requeueDead puts the dead letters back into the queue. If a newer DEL of the same attachment is
// queued, the dead letter stays, and Complete runs both. The caller holds the directory lock.
func (q *Queue) requeueDead() error {
	files, err := os.ReadDir(q.deadPath(""))
	for _, f := range files {
		name := f.Name()
		if !isEntry(name) {
			continue
		}
		if _, err := os.Lstat(q.entryPath(name)); err == nil {
			continue // A newer DEL is queued.
		}
		err = errors.Join(err, os.Rename(q.deadPath(name), q.entryPath(name)))
	}
	return err
}

// refreshSchedule updates the schedule from the directory. It logs a fault of the directory only once: *logged keeps
// the text of the last fault between calls.
func (q *Queue) refreshSchedule(s *schedule, logged *string) {
	err := q.scanDir(s)
	if err == nil {
		*logged = ""
		return
	}
	if err.Error() != *logged {
		*logged = err.Error()
		q.log.Warn("read the directory of the DEL queue", "file", q.dir, "err", err)
	}
}

// scanDir passes the queued entries to s, and removes leftover files. Files that do not belong to the
// queue are reported as an error.
func (q *Queue) scanDir(s *schedule) error {
	names, foreign, err := q.list()
	if err != nil {
		return err
	}
	s.syncEntries(names, time.Now())
	if err := q.removeLeftoverFiles(); err != nil {
		return err
	}
	if len(foreign) > 0 {
		return fmt.Errorf("%d files do not belong to the queue and stay as they are, among them %s", len(foreign), foreign[0])
	}
	return nil
}

// attemptEntry calls replay for one entry. If the file is damaged or belongs to another node, it sets the file aside
// instead.
func (q *Queue) attemptEntry(ctx context.Context, name string, replay func(context.Context, agentapi.Attachment) error) result {
	f, e, err := q.openEntry(q.entryPath(name))
	if isUnfit(err) {
		err = q.withDirLock(func() error { return q.setAside(q.entryPath(name)) })
		if err == nil {
			return result{name, gone, nil}
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return result{name, gone, nil}
	case err != nil:
		return result{name, failed, err}
	}
	_ = f.Close()
	limited, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	err = replay(limited, e.Attachment)
	if err != nil && ctx.Err() == nil {
		q.log.Debug("a queued DEL cannot be completed yet", append(logAttrs(e.DelRequest), "err", err)...)
	}
	return result{name, q.classifyError(err), err}
}

// classifyError returns the verdict for an entry whose replay ended with err.
func (q *Queue) classifyError(err error) verdict {
	if err == nil {
		return done
	}
	if q.Refusal != nil {
		if isRefusal, isKnown := q.Refusal(err); isKnown {
			if isRefusal {
				return refused
			}
			return failed
		}
	}
	if errors.Is(err, datastore.ErrRefused) || errors.Is(err, ipam.ErrInvalid) {
		return refused
	}
	badRequestCodes := []uint{agentapi.CodeBadEnvironment, agentapi.CodeUndecodable, agentapi.CodeBadConfig}
	if coded, _ := errors.AsType[*agentapi.Error](err); coded != nil && slices.Contains(badRequestCodes, coded.Code) {
		return refused
	}
	return failed
}

// moveToDead moves an entry to the directory "dead".
func (q *Queue) moveToDead(r result) {
	to := q.deadPath(r.name)
	if err := q.withDirLock(func() error { return os.Rename(q.entryPath(r.name), to) }); err != nil {
		q.log.Debug("a refused DEL stays in the queue", "file", q.entryPath(r.name), "err", err)
		return
	}
	q.log.Warn("the store refuses a queued DEL, so its address stays allocated: remove the cause and restart the agent, which then repeats the DEL",
		"file", to, "err", r.err)
}

// removeSettledDead removes the dead letters that have nothing left to release, because somebody else has done it, or
// because they are those of another node. A damaged file stays, since nobody knows what it was about.
func (q *Queue) removeSettledDead(ctx context.Context) {
	if q.Holds == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, scanInterval)
	defer cancel()
	files, _ := os.ReadDir(q.deadPath("")) // Stats reports the error
	for _, file := range files {
		path := q.deadPath(file.Name())
		f, e, err := q.openDead(path)
		if err != nil {
			continue
		}
		if holds, err := q.Holds(ctx, e.Attachment); err == nil && !holds && q.withDirLock(func() error { return removeIfUnchanged(path, f) }) == nil {
			q.log.Info("a DEL that was given up is removed, because this node has no address of it", logAttrs(e.DelRequest)...)
		}
		_ = f.Close()
	}
}
