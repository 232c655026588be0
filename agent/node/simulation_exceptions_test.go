// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the two exceptions of the promise, and their limits. The caller holds the mutex.

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// exception is one of the two cases in which a pod may get the address of a running pod.
type exception int

const (
	declaredDead    exception = iota // by an operator
	lostOnOtherNode                  // its record was lost, its agent has not written it again, and the ADD is on another node
	exceptions
)

// These are the times in which a working agent must record a lost address again, or report its conflict.
const (
	answerLimit     = time.Minute      // after a sign of the loss
	slowAnswerLimit = 3 * time.Minute  // the same with the option slow-store
	noticeLimit     = 15 * time.Minute // more without a sign, because it reads its blocks only that often
)

// loss has the facts about the last loss of a use's record.
type loss struct {
	lostAt      time.Time
	hasSign     bool      // its agent's watches show the loss
	wasWithheld bool      // the collector has withheld the address before, so that is no sign
	dueAt       time.Time // when its agent must have acted; zero while it cannot
	isOverdue   bool      // the second exception has ended
}

// findException returns why an ADD on the node n may get the address of victim.
func (w *world) findException(victim *use, n *simNode) (_ exception, ok bool) {
	if victim.isForfeit {
		return declaredDead, true
	}
	return lostOnOtherNode, victim.isLost && !victim.isOverdue && victim.sandbox.node != n && !w.options.has(noException)
}

// excuse notes that two pods have an address. Only one of them can have its record.
func (w *world) excuse(at place, why exception) {
	w.note("exception %d applies to %s", why+1, at)
	w.judge.excused[at] = time.Now()
	w.counts.excused[why]++
}

func (l *judge) isExcused(at place) bool { return !l.excused[at].IsZero() }

// isShared reports whether two pods still have an address under an exception.
func (w *world) isShared(at place) bool {
	return w.judge.isExcused(at) && len(w.judge.listUses(at)) > 1
}

// expireExcuses ends the excuse of each address whose conflict has been over for the grace period. Without a runtime, the
// entry of a sandbox may last that long.
func (w *world) expireExcuses() {
	l := &w.judge
	for at, since := range l.excused {
		isUnrecorded := func(u *use) bool { return !u.isRecordedIn(l.records[at]) }
		if slices.ContainsFunc(l.listUses(at), isUnrecorded) {
			l.excused[at] = time.Now()
		} else if time.Since(since) > gracePeriod {
			delete(l.excused, at)
		}
	}
}

// noteForfeits notes which pods an operator has declared dead, other than with the step release.
func (w *world) noteForfeits() {
	for _, u := range w.judge.uses {
		s := u.sandbox
		if p := w.objects.pods[s.pod.name]; (p.uid == s.pod.uid && !p.hasEnded) || s.pod.node == libraryNode {
			continue
		}
		switch w.objects.presenceOfNode(s.pod.node) {
		case owner.Absent, owner.OutOfService:
			u.isForfeit = true
		case owner.Present:
			if u.goneSince.IsZero() {
				u.goneSince = time.Now()
			}
			// A kubelet that reaches the API server stops any other sandbox in time.
			isStuckUnseen := !s.stuckUntil.IsZero() && s.node.report.hasLapsed()
			if (s.isStopped || isStuckUnseen) && time.Since(u.goneSince) >= gracePeriod {
				u.isForfeit = true
			}
		default:
		}
	}
}

// noteLoss is called after a step has deleted records, or replaced them with older ones. The agents of the nodes for which
// getsSign is true can notice that at once.
func (w *world) noteLoss(getsSign func(node string) bool) {
	l := &w.judge
	l.lastLoss, l.revision = time.Now(), 0
	before := w.readRecords()
	for _, u := range l.uses {
		if now := l.records[u.at]; now != before[u.at] {
			w.setLost(u, !u.isNamedIn(now))
			u.hasSign = getsSign(u.sandbox.node.name)
		}
	}
}

// setLost notes whether a use lacks its record, and starts the limits of the second exception again.
func (w *world) setLost(u *use, isLost bool) {
	u.isLost, u.loss = isLost, loss{}
	if isLost {
		u.lostAt, u.wasWithheld = time.Now(), w.isWithheld(u.at)
	}
}

// checkLostUses limits the second exception. A working agent must record a free address again, and must report the conflict
// for one that another pod has got. It can do neither while the record of a sandbox that has ended is in the way.
func (w *world) checkLostUses() {
	l := &w.judge
	for _, u := range l.uses {
		agent, record := u.sandbox.node.agent, l.records[u.at]
		isTaken := w.isShared(u.at) && !u.isRecordedIn(record) && slices.ContainsFunc(l.listUses(u.at), func(other *use) bool {
			return other.isNamedIn(record) && !other.mayShareWith(u)
		})
		isDue := record.State != block.Allocated || (isTaken && !u.isReported)
		if !u.isLost || !isDue || u.isForfeit || u.sandbox.isStopped || !agent.isWorking() || !w.isInAnActivePool(u.at) {
			u.dueAt = time.Time{}
			continue
		}
		if dueAt := time.Now().Add(w.findAnswerLimit(u)); u.dueAt.IsZero() || dueAt.Before(u.dueAt) {
			u.dueAt = dueAt
		}
		switch {
		case time.Now().Before(u.dueAt):
		case isTaken:
			w.fail(silentConflict, u.at.addr.String(), "%s has %s, which is %s", u.sandbox, u.at, describe(record))
		case !u.isOverdue:
			w.note("the second exception has ended for %s of %s", u.at, u.sandbox)
			u.isOverdue = true
		}
	}
}

// findAnswerLimit returns the time that the agent of a lost address may need from now on.
func (w *world) findAnswerLimit(u *use) time.Duration {
	limit := answerLimit
	if w.options.has("slow-store") {
		limit = slowAnswerLimit
	}
	if u.hasSign || u.sandbox.node.agent.started.After(u.lostAt) || (w.isWithheld(u.at) && !u.wasWithheld) {
		return limit
	}
	return limit + noticeLimit
}

// noteConflicts notes the addresses for which the agent of a node reports a conflict.
func (w *world) noteConflicts(n *simNode, addrs []netip.Addr) {
	for _, u := range w.judge.uses {
		if u.sandbox.node == n && !u.isReported && slices.Contains(addrs, u.at.addr) {
			w.note("agent-%s reports the conflict about %s", n.name, u.at.addr)
			u.isReported = true
		}
	}
}

func (w *world) isWithheld(at place) bool {
	reservations, err := w.mem.Store().Spaces.Reservations.List(w.ctx, datastore.Query{})
	w.must(err)
	return slices.ContainsFunc(reservations, func(e datastore.Entry[string, pool.Reservation]) bool {
		return e.Value.AddressSpace == at.space && withheld.IsListedIn(e.Value, at.addr)
	})
}

func (w *world) isInAnActivePool(at place) bool {
	return w.findPool(at).Status.Allocatable
}

// The product records a lost address in time, so no script can show that the judge would object otherwise.
func TestSecondExceptionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		w := newWorld(ctx, script{}, t.TempDir())
		defer w.running.Wait()
		defer stop()
		w.change(func() { w.createPod("web-0", "a") })
		w.awaitPods(time.Now().Add(time.Minute))
		w.locked(func() {
			u := w.judge.uses[0]
			delete(w.judge.records, u.at) // only the judge misses the record
			w.setLost(u, true)
			for _, want := range []bool{true, false} {
				w.checkLostUses()
				if _, got := w.findException(u, w.nodes["b"]); got != want {
					t.Errorf("with the limit %s, the exception applies: %t", time.Until(u.dueAt), got)
				}
				u.dueAt = u.dueAt.Add(-answerLimit - noticeLimit)
			}
		})
	})
}
