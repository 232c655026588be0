// SPDX-License-Identifier: Apache-2.0

// Package delqueue stores the CNI DELs that the datastore did not accept, so that a DEL
// always completes (INV-10, cases R12 and R13). Each attachment has one file in a directory
// of the node. The file is synced to disk before the runtime gets success.
//
// Several processes may use the directory at once: the agent, and direct mode if no agent
// answers. Memory has only the delays between attempts.
//
// "The store" is the datastore with the addresses, and never this directory.
package delqueue

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/google/renameio/v2"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
)

// Queue is the DEL queue of one node. Its methods are safe for concurrent use, also by
// several processes with a Queue on the same directory.
type Queue struct {
	// Refusal classifies the error of a DEL. refused means that the store answered and refused the
	// DEL. If Refusal does not know the error, it returns false for tells. Then, and if Refusal is
	// nil, the rules that hold for all stores classify the error.
	Refusal func(error) (refused, tells bool)
	// Stores names the store of this queue: [ClusterStore], which is the default, or the path of an
	// embedded store. Two names mean that it is not known yet which of the two the host uses. The
	// queue leaves the DELs of other stores alone.
	Stores []string
	// Holds, unless nil, reports whether the store has an address of an attachment. Drain asks it
	// about DELs whose entries name no store, and Run about those that it has given up.
	Holds func(context.Context, agentapi.Attachment) (bool, error)

	dir   string
	node  string
	log   *slog.Logger
	added loop.Signal // wakes Run
}

// New returns the queue in the directory dir. node may be "" if the node's name is unknown: the
// queue then accepts the DELs of any node, and any node's queue accepts its DELs. New does not
// create the directory: the first Put or Run does.
func New(dir, node string, log *slog.Logger) *Queue {
	return &Queue{Stores: []string{ClusterStore}, dir: dir, node: node, log: log, added: loop.NewSignal()}
}

// Put queues a DEL. why is the store's error, for the log and the file. If Put returns nil, the
// DEL survives a crash of this process and of the machine. If Put returns an error, the DEL is not
// queued, and the runtime must get an error.
func (q *Queue) Put(r agentapi.DelRequest, why error) error {
	if r.Netns != "" {
		r.Netns = os.DevNull // The sandbox had a namespace, but by the time of the replay the path may lead to another one's.
	}
	e := entry{Version: version, Node: q.node, Stores: q.Stores, Queued: time.Now(), DelRequest: r}
	if why != nil {
		e.Why = why.Error()
		e.Silent = errors.Is(why, context.DeadlineExceeded)
	}
	if err := q.writeEntry(e); err != nil {
		return fmt.Errorf("queue the DEL of %s: %w%s", r.Attachment, err, diskAdvice(err))
	}
	q.log.Info("a DEL is queued until the store accepts it", append(logAttrs(r), "err", why)...)
	q.added.Notify()
	return nil
}

// writeEntry writes e to a file in tmp/, syncs it, and renames it into the queue. It replaces an
// earlier DEL of the same attachment.
func (q *Queue) writeEntry(e entry) error {
	if err := q.makeDirs(); err != nil {
		return err
	}
	name := fileName(e.Attachment)
	switch f, before, err := q.openEntry(q.entryPath(name)); {
	case err == nil:
		_ = f.Close()
		e.Queued = before.Queued // a repeated DEL keeps the time of the first
	case errors.Is(err, errOtherStore):
		return errors.New("a DEL of the same interface waits for another store; give each store its own ipam.stateDir")
	}
	data, err := encodeEntry(e)
	if err != nil {
		return err
	}
	unlockTmp, err := lockDir(q.tmpDir(), unix.LOCK_SH)
	if err != nil {
		return err
	}
	defer unlockTmp()
	f, err := renameio.NewPendingFile(q.entryPath(name), renameio.WithTempDir(q.tmpDir()), renameio.WithStaticPermissions(0o600))
	if err != nil {
		return err
	}
	defer func() { _ = f.Cleanup() }()
	if _, err := f.Write(data); err != nil {
		return err
	}
	if err := f.Sync(); err != nil { // before taking the lock, so that others do not wait for the disk
		return err
	}
	err = q.withDirLock(func() error {
		// A damaged file, or the DEL of another node, must not be overwritten.
		if err := q.setAside(q.entryPath(name)); err != nil {
			return err
		}
		return f.CloseAtomicallyReplace()
	})
	if err != nil {
		return err
	}
	return syncDir(q.dir)
}

// Writable returns an error if the directory is not writable. Writable itself writes nothing, so it
// does not notice a full disk.
func (q *Queue) Writable() error {
	for _, dir := range []string{q.dir, q.deadPath(""), q.tmpDir()} {
		if err := checkWritable(dir); err != nil {
			return fmt.Errorf("the DEL queue is not writable: %w%s", err, diskAdvice(err))
		}
	}
	return nil
}

// diskAdvice returns the remedy for an error of the disk, to append to a message, or "".
func diskAdvice(err error) string {
	switch {
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return "; free some space on that disk"
	case errors.Is(err, unix.EROFS), errors.Is(err, fs.ErrPermission):
		return "; make that directory writable"
	case errors.Is(err, unix.ENOTDIR):
		return "; set ipam.stateDir (of the agent: state-dir) to a directory"
	}
	return ""
}

// SilentSince reports whether a DEL was queued after t because the store did not answer in time.
// Unreadable files do not count. Files with a time in the future do not count either: the clock
// has been set back since.
func (q *Queue) SilentSince(t time.Time) bool {
	names, _, _ := q.list() // none if there is no directory
	now := time.Now()
	return slices.ContainsFunc(names, func(name string) bool {
		info, err := os.Lstat(q.entryPath(name))
		if err != nil {
			return false
		}
		if written := info.ModTime(); !written.After(t) || written.After(now) {
			return false
		}
		f, e, err := q.openEntry(q.entryPath(name))
		if err != nil {
			return false
		}
		_ = f.Close()
		return e.Silent
	})
}

// Has reports whether a DEL of the attachment is queued. If so, the attachment's addresses in the
// store have no owner any more. Dead letters count too.
func (q *Queue) Has(a agentapi.Attachment) (bool, error) {
	exists, err := q.hasEntry(fileName(a))
	if err != nil {
		return false, fmt.Errorf("look for a queued DEL of %s: %w", a, err)
	}
	return exists, nil
}

// Complete runs del for the queued DEL of one attachment, and removes the DEL from the queue. Dead
// letters count too. If del fails, the DEL stays queued, and Complete returns the error. If no DEL
// is queued, Complete returns nil after a few system calls.
//
// An ADD calls Complete first. After that, no earlier DEL can release the addresses of the ADD
// (INV-2).
//
// While del runs, this call holds the attachment's entry lock: other calls for the same attachment
// wait, in other processes too. So the caller must not hold a lock that del takes, such as the
// host lock.
func (q *Queue) Complete(ctx context.Context, a agentapi.Attachment, del func(context.Context, agentapi.DelRequest) error) error {
	if err := q.completeEntry(ctx, fileName(a), del); err != nil {
		return fmt.Errorf("complete the queued DEL of %s: %w", a, err)
	}
	return nil
}

// completeEntry does the work of Complete for the entry with this file name.
func (q *Queue) completeEntry(ctx context.Context, name string, del func(context.Context, agentapi.DelRequest) error) error {
	// An entry is removed only after its del has ended. So if no entry exists, no del is running.
	if exists, err := q.hasEntry(name); err != nil || !exists {
		return err
	}
	release, err := q.lockEntry(ctx, name)
	if err != nil {
		return err
	}
	defer release()
	for { // a DEL that was queued during del may belong to a newer ADD, so it runs too
		exists, err := q.hasEntry(name)
		if err != nil || !exists {
			return err
		}
		for _, path := range []string{q.entryPath(name), q.deadPath(name)} {
			if err := q.completeFile(ctx, path, del); err != nil {
				return err
			}
		}
	}
}

// Drain completes queued DELs until ctx ends or the store stops answering. It reports whether it
// completed any. Drain is for a process that serves a single request without an agent, after the
// store has answered. Drain also removes the files of dead processes, as Run does for the agent.
func (q *Queue) Drain(ctx context.Context, del func(context.Context, agentapi.DelRequest) error) (completedAny bool) {
	names, _, err := q.list()
	// In random order, refused DELs do not always delay the same others.
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range names {
		if !q.canDrain(ctx, name) {
			continue
		}
		err = q.completeEntry(ctx, name, del)
		if err == nil {
			completedAny = true
			continue
		}
		// A refusal concerns only this DEL. After any other error the next DEL would fail too.
		if ctx.Err() != nil || q.classifyError(err) != refused {
			break
		}
	}
	if len(names) > 0 {
		err = errors.Join(err, q.removeLeftoverFiles())
	}
	if err != nil {
		q.log.Debug("the queued DELs cannot be completed yet", "err", err)
	}
	return completedAny
}

// completeFile runs del for the entry at path, and then removes the entry. It sets an unfit file aside
// instead. The caller holds the entry lock.
func (q *Queue) completeFile(ctx context.Context, path string, del func(context.Context, agentapi.DelRequest) error) error {
	f, e, err := q.openEntry(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case isUnfit(err):
		return q.withDirLock(func() error { return q.setAside(path) })
	case err != nil:
		return err
	}
	defer f.Close()
	if err := del(ctx, e.DelRequest); err != nil {
		return err
	}
	return q.withDirLock(func() error { return removeIfUnchanged(path, f) })
}

// Stats is the state of the queue, for metrics.
type Stats struct {
	Queued int           // DELs that wait, also for other stores
	Oldest time.Duration // age of the oldest queued DEL; never negative
	Dead   int           // files in dead/; an operator should look at them
	Alien  int           // files that do not belong to the queue, and stay as they are
}

// Stats reads the state of the queue. If the directory does not exist, the queue is empty.
func (q *Queue) Stats() (Stats, error) {
	names, foreign, err := q.list()
	if err != nil {
		return Stats{}, fmt.Errorf("read the DEL queue: %w", err)
	}
	s := Stats{Queued: len(names), Alien: len(foreign)}
	switch _, foreign, err := q.listTmp(); {
	case err == nil:
		s.Alien += len(foreign)
	case !errors.Is(err, fs.ErrNotExist):
		s.Alien++ // tmp is not a readable directory, so it counts as a foreign file itself.
	}
	for _, name := range names {
		if f, e, err := q.openEntry(q.entryPath(name)); err == nil {
			_ = f.Close()
			s.Oldest = max(s.Oldest, time.Since(e.Queued))
		}
	}
	dead, err := os.ReadDir(q.deadPath(""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Stats{}, fmt.Errorf("read the dead letters of the DEL queue: %w", err)
	}
	s.Dead = len(dead)
	return s, nil
}

// logAttrs returns the log attributes of a DEL.
func logAttrs(r agentapi.DelRequest) []any {
	return []any{"handle", ipam.SandboxHandle(r.Network, r.ContainerID), "namespace", r.Pod.Namespace, "pod", r.Pod.Name}
}
